using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Resilience.Queueing;

/// <summary>Gives the <see cref="AdmissionController"/> of an instance its settings, its clock and its lock. Thread-safe.</summary>
internal sealed class ConcurrencyLimiter : IDisposable
{
    private static readonly TimeSpan TickPeriod = TimeSpan.FromSeconds(AdmissionController.TickSeconds);

    private readonly Lock _lock = new();
    private readonly AdmissionController _controller = new();
    private readonly int? _ownLimit;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private volatile bool _isOn;
    private bool _isTicking;

    /// <param name="ownLimit">That of this proxy's options, which holds besides the service's; null for none.</param>
    public ConcurrencyLimiter(int? ownLimit, ConcurrencyMetrics metrics, TimeProvider time)
    {
        (_ownLimit, Metrics, _time) = (ownLimit, metrics, time);
        _timer = time.CreateTimer(_ => Tick(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>If not, new requests need not ask.</summary>
    public bool IsOn => _isOn;

    public ConcurrencyMetrics Metrics { get; }

    private double Now => (double)_time.GetTimestamp() / _time.TimestampFrequency;

    /// <param name="inbound">Null for a gateway, which has no app.</param>
    public void Publish(InboundListener? inbound)
    {
        var sidecarLimit = inbound is null ? null : _ownLimit;
        int? serviceLimit = inbound is { ConcurrencyLimit: > 0 } ? inbound.ConcurrencyLimit : null;
        int?[] limits = [sidecarLimit, serviceLimit];
        var fixedLimit = limits.Min();
        var isAutomatic = inbound is { FindsConcurrencyLimit: true };
        lock (_lock)
        {
            _controller.Configure(fixedLimit ?? double.PositiveInfinity, isAutomatic, inbound?.CallerPriority ?? [], Now);
            _isOn = fixedLimit is not null || isAutomatic;
        }

        Sweep();
    }

    /// <summary>Updates the metric of the limit.</summary>
    public void Sweep()
    {
        lock (_lock)
        {
            var limit = _controller.LimitAt(Now);
            Metrics.Limit.Set(double.IsFinite(limit) ? limit : 0);
        }
    }

    /// <inheritdoc cref="AdmissionController.TryStart"/>
    public bool TryStart(AppCall call)
    {
        lock (_lock)
        {
            return _controller.TryStart(call, Now);
        }
    }

    public void Enqueue(AppCall call)
    {
        lock (_lock)
        {
            _controller.Enqueue(call, Now);
            if (!_isTicking)
            {
                _isTicking = _timer.Change(TickPeriod, TickPeriod);
            }
        }
    }

    /// <inheritdoc cref="AdmissionController.Cancel"/>
    public void Cancel(AppCall call)
    {
        lock (_lock)
        {
            _controller.Cancel(call);
        }
    }

    /// <inheritdoc cref="AdmissionController.End"/>
    public void End(AppCall call, CallResult result, bool isAbandoned)
    {
        lock (_lock)
        {
            _controller.End(call, result, isAbandoned, Now);
        }
    }

    public void Dispose() => _timer.Dispose();

    private void Tick()
    {
        lock (_lock)
        {
            if (_controller.Waiting > 0)
            {
                _controller.Tick(Now);
                return;
            }

            _isTicking = false;
            _timer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
    }
}
