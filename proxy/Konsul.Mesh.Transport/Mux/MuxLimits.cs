using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Mux;

/// <summary>The limits that one end of a link imposes on its peer.</summary>
public sealed record MuxLimits
{
    /// <summary>The initial stream window in bytes; a protocol constant.</summary>
    public const int FirstCredit = 32 * 1024;

    /// <summary>The stream limit until the server announces its own; a protocol constant.</summary>
    public const int MinStreams = 1000;

    /// <summary>Streams that the other end may have open at the same time, 1,000 to 65,535. Default 1,000.</summary>
    public int MaxStreams { get; init; } = MinStreams;

    /// <summary>Further streams that it may open within one round trip, in place of those that it cancels. Default 1,000.</summary>
    public int MaxCanceled { get; init; } = 1000;

    /// <summary>The largest base window, in bytes. Only a high bandwidth-delay product extends it. Default 1 MiB.</summary>
    public int MaxCredit { get; init; } = 1024 * 1024;

    /// <summary>The total growth of all base windows, in bytes. Default 48 MiB.</summary>
    public int SharedCredit { get; init; } = 48 * 1024 * 1024;

    /// <summary>The sum of all window extensions, in bytes. One stream gets at most half. Default 32 MiB.</summary>
    public int ExtendedCredit { get; init; } = 32 * 1024 * 1024;

    /// <summary>Lends the buffers, and shrinks the windows while memory is short. Default: a new one without a limit.</summary>
    public BufferBudget Buffers { get; init; } = new();
}
