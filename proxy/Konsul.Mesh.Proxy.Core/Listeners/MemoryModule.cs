using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>Enforces the engine's memory limit, and reports its buffer budget as metrics.</summary>
internal sealed class MemoryModule : IDisposable
{
    private readonly BufferBudget _budget;
    private readonly BufferMetrics _metrics;

    /// <exception cref="ArgumentException">There is a limit, but nothing measures the process.</exception>
    public MemoryModule(EngineContext context)
    {
        var options = context.Options;
        if (options is { MaxMemoryBytes: < long.MaxValue, ProcessMemory: HostOwnedMemory })
        {
            throw new ArgumentException("MaxMemoryBytes needs a ProcessMemory that measures the process.", nameof(context));
        }

        _budget = options.Buffers;
        _metrics = context.Metrics.Buffers;
        Limiter = new MemoryLimiter(options.MaxMemoryBytes, options.ProcessMemory, _budget.Pool);
        _budget.Holders.Reset += CountReset;
    }

    public MemoryLimiter Limiter { get; }

    public void Sweep(IEnumerable<ListenerState> listeners)
    {
        Limiter.Sweep(listeners.Sum(listener => listener.OpenConnections));
        _metrics.Budget.Set(_budget.IsLimited ? _budget.Size : 0);
        _metrics.Used.Set(_budget.Used);
        _metrics.Waiting.Set(_budget.Admission.Count + listeners.Sum(listener => listener.WaitingConnections));
    }

    /// <summary>Leaves the budget, which may outlive the engine.</summary>
    public void Dispose() => _budget.Holders.Reset -= CountReset;

    private void CountReset() => _metrics.Resets.Inc();
}
