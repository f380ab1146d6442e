using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Mux;

/// <summary>The settings of one end of a link.</summary>
public sealed record MuxOptions
{
    /// <summary>The links that are created with these options, or with copies of them, share all three budgets.</summary>
    public MuxOptions(BufferBudget buffers)
    {
        Limits = new MuxLimits { Buffers = buffers };
        Links = new LinkLimiter(buffers);
    }

    public MuxLimits Limits { get; init; }

    /// <summary>Limits the window extensions of all links that share it. Default 64 MiB.</summary>
    public WindowBudget Budget { get; init; } = new(64 * 1024 * 1024);

    public LinkLimiter Links { get; init; }

    /// <summary>How long a link with open streams may receive nothing before it sends a PING. Default 15 s.</summary>
    public TimeSpan PingAfter { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>Whether this end runs inside an app, and so stops with it at a breakpoint or when it is out of threads.</summary>
    public bool MayPause { get; init; }

    /// <summary>How long a caller keeps a link without streams. Default 90 s.</summary>
    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromSeconds(90);

    /// <summary>Measures the keepalive and <see cref="IdleTimeout"/>. Default: the system clock.</summary>
    public TimeProvider TransportTime { get; init; } = TimeProvider.System;
}
