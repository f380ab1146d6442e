namespace Konsul.Mesh.Api.InFlight;

/// <summary>How many bytes a process spends on what is not its state, as shares of its heap limit.</summary>
/// <param name="Heap">The heap limit. In a container it is three quarters of the memory limit.</param>
public sealed record InFlightLimits(long Heap)
{
    private const long MiB = 1024 * 1024;

    public static InFlightLimits OfProcess { get; } = new(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);

    /// <summary>The smallest share, because a write is copied about five times on its way into the log.</summary>
    public long RequestBodies => Math.Min(Heap / 48, 24 * MiB);

    /// <summary>The pieces of responses that are being sent.</summary>
    public long Responses => Heap / 16;

    /// <summary>The state of the gzip streams of long responses.</summary>
    public long Compressors => Heap / 48;

    /// <summary>Results that must be built as a whole: those of transactions, and etcd's messages.</summary>
    public long WholeResults => Math.Min(Heap / 12, 1024 * MiB);

    /// <summary>Serialized responses that the watchers of a service share.</summary>
    public long SharedResponses => Math.Min(Heap / 24, 64 * MiB);

    /// <summary>The newest entries of the Raft log. Older ones are read from disk.</summary>
    public long LogCache => Math.Min(Heap / 24, 64 * MiB);

    /// <summary>Commands that wait for the log. It refuses more, which takes clients that have given up on earlier writes.</summary>
    public long QueuedCommands => Math.Clamp(Heap / 12, 16 * MiB, 64 * MiB);
}
