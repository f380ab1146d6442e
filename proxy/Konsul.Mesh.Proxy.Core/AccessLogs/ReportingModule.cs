using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Traffic;

namespace Konsul.Mesh.Proxy.Core.AccessLogs;

/// <summary>Records traffic for the access log, for metrics and taps, and for the reports to the control plane.</summary>
internal sealed class ReportingModule : IDisposable
{
    private readonly Lock _collecting = new();
    private readonly AccessLog _accessLog;
    private readonly IdentityState _identity;
    private readonly TimeProvider _time;
    private readonly IDisposable[] _waitMetrics;
    private long _lastCollection;

    public ReportingModule(EngineContext context, IdentityState identity)
    {
        _identity = identity;
        _time = context.Time;
        _accessLog = new AccessLog(context.Metrics.Registry);
        Reporter = new RequestReporter(_accessLog, context.Metrics, context.Options, context.Time);
        _waitMetrics = context.Metrics.Tcp.ObserveWaits(Reporter.Sessions.FindWaiting);
    }

    public RequestReporter Reporter { get; }

    public void Publish(ProxySnapshot snapshot) => _accessLog.Use(snapshot.Inbound?.AccessLogs ?? snapshot.Gateway?.AccessLogs);

    /// <summary>Returns the traffic since the previous call, including the requests that are still open on these connections.</summary>
    public CollectedTraffic Collect(IEnumerable<ConnectionState> connections)
    {
        lock (_collecting)
        {
            Reporter.RecordOpenRequests(connections, _lastCollection);
            Reporter.Sessions.ReportProgress(endsInterval: true);
            _lastCollection = _time.GetTimestamp();
            return Reporter.Edges?.Collect(_identity.Current?.Identity.Id.Datacenter) ?? new CollectedTraffic([], 0);
        }
    }

    public void CountOverdueCalls(IEnumerable<ConnectionState> connections)
    {
        lock (_collecting)
        {
            // Only the end of the interval counts the requests that were open throughout it.
            Reporter.RecordOpenRequests(connections, intervalStart: long.MinValue);
            Reporter.Sessions.ReportProgress(endsInterval: false);
        }
    }

    /// <summary>Call it every second. Without traffic reports, nothing else brings the bytes of open streams to the metrics.</summary>
    public void Sweep(IEnumerable<ConnectionState> connections)
    {
        if (Reporter.Edges is null)
        {
            Reporter.RecordOpenRequests(connections, intervalStart: long.MinValue);
        }
    }

    public IEnumerable<SettingError> FindSettingErrors() => _accessLog.FindError() is { } error ? [error] : [];

    public void Dispose()
    {
        Array.ForEach(_waitMetrics, metric => metric.Dispose());
        _accessLog.Dispose();
    }
}
