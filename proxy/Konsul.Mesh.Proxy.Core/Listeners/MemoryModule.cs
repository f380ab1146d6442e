using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Logging;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>Enforces the engine's memory limit, and reports its buffer budget and any shortage.</summary>
internal sealed class MemoryModule : IDisposable
{
    private readonly BufferBudget _budget;
    private readonly BufferMetrics _metrics;
    private readonly BoundMetrics _bounds;
    private readonly ShortageDetector _shortage;
    private readonly LogThrottle _shortageLog;
    private readonly ILogger _log;

    /// <exception cref="ArgumentException">There is a limit, but nothing measures the process.</exception>
    public MemoryModule(EngineContext context)
    {
        var options = context.Options;
        if (options is { MaxMemoryBytes: < long.MaxValue, Collector: null })
        {
            throw new ArgumentException("MaxMemoryBytes needs a Collector that measures the process.", nameof(context));
        }

        _budget = options.Buffers;
        _metrics = context.Metrics.Buffers;
        _bounds = context.Metrics.Bounds;
        _shortage = new ShortageDetector(Math.Min(options.MaxMemoryBytes, _budget.IsLimited ? _budget.MemoryLimit : long.MaxValue));
        (_shortageLog, _log) = (new LogThrottle(MemoryShortage.Window, context.Time), context.Log);
        var collector = options.Collector ?? Collector.HostOwned(_budget.Pool, context.Time);
        Limiter = new MemoryLimiter(options.MaxMemoryBytes, collector, _budget.Pool);
        _budget.Holders.Reset += CountReset;
        foreach (var error in FindSettingErrors())
        {
            _log.LogWarning("This proxy cannot use {Setting}: {Reason}", error.Setting, error.Reason);
        }
    }

    public MemoryLimiter Limiter { get; }

    /// <summary>Null while there is none.</summary>
    public MemoryShortage? Shortage => _shortage.Current;

    public IEnumerable<SettingError> FindSettingErrors()
    {
        if (_budget is { IsLimited: true, MemoryLimit: < BufferBudget.MinMemoryLimit })
        {
            var reason = $"With less than {BufferBudget.MinMemoryLimit >> 20} MiB, it refuses or resets calls even under little traffic.";
            yield return new SettingError(SettingError.Memory, $"a memory limit of {_budget.MemoryLimit >> 20} MiB safely", reason);
        }
    }

    public void Sweep(IEnumerable<ListenerState> listeners, ConnectionMemory connections)
    {
        Limiter.Sweep(listeners.Sum(listener => listener.OpenConnections));
        var reading = _budget.Reading;
        _metrics.Budget.Set(_budget.IsLimited ? reading.RefusalLine : 0);
        _metrics.Used.Set(reading.Used);

        _shortage.Sample(totalDropped: (long)(_bounds.Memory.Value + _metrics.Resets.Value) + _budget.Calls.Refused);
        if (Shortage is { } shortage && _shortageLog.TryAcquire())
        {
            _log.LogWarning(
                "The proxy is short of memory: {Dropped} requests and connections were refused or reset.{Largest}",
                shortage.Dropped, connections.DescribeLargestClient());
        }
    }

    /// <summary>Leaves the budget, which may outlive the engine.</summary>
    public void Dispose() => _budget.Holders.Reset -= CountReset;

    private void CountReset() => _metrics.Resets.Inc();
}
