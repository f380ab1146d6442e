namespace Konsul.Mesh.Api.InFlight;

/// <summary>The budgets that all requests share. A request waits for them in this order, so none can deadlock.</summary>
public sealed class MemoryBudgets(InFlightLimits limits, TimeProvider time)
{
    /// <summary>What a listener may read of a request before its handler does.</summary>
    public const int ReadAheadBytes = 64 * 1024;

    /// <summary>Room for a thousand large requests to wait, with what has been read ahead of each.</summary>
    public MemoryBudget RequestBodies { get; } = new(limits.RequestBodies, time) { MaxWaitingBytes = 1024L * ReadAheadBytes };

    public MemoryBudget WholeResults { get; } = new(limits.WholeResults, time);

    public MemoryBudget Compressors { get; } = new(limits.Compressors, time);

    public MemoryBudget Responses { get; } = new(limits.Responses, time);
}
