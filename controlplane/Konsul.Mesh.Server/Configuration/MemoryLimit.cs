using Konsul.Mesh.Api.InFlight;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>The memory that a server may use, and the quota that follows from it.</summary>
/// <param name="Bytes">The container's or unit's limit, or else the machine's memory.</param>
internal readonly record struct MemoryLimit(long Bytes)
{
    /// <summary>The state machine stages a snapshot of up to 8 GiB, which is more than the ceiling of this quota.</summary>
    public const long MaxQuota = 5120 * SizeText.MiB;

    /// <summary>Under a limit, the runtime keeps the heap to three quarters of it.</summary>
    public long HeapBytes => Bytes / 4 * 3;

    public long Quota => Math.Min(Bytes / SizeText.MiB / 2 * SizeText.MiB, MaxQuota);

    public static MemoryLimit OfProcess()
    {
        var available = InFlightLimits.OfProcess.Heap;
        var isLimited = GC.GetConfigurationVariables().GetValueOrDefault("GCHeapHardLimit") is long and > 0;
        return new(isLimited ? available / 3 * 4 : available);
    }

    /// <summary>The limit, in steps of 64 MiB, whose quota has room for a state.</summary>
    public static MemoryLimit For(long stateSize)
    {
        const long Step = 64 * SizeText.MiB;
        return new(((2 * stateSize / Step) + 1) * Step);
    }

    /// <summary>How an operator gets this limit's quota, as a clause.</summary>
    public string Advice =>
        $"give every server a memory limit of {this}, or `--state-quota-mib {Quota / SizeText.MiB}` if that option is set";

    public override string ToString() => SizeText.Of(Bytes);
}
