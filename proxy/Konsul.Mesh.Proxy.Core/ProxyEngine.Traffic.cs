using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Traffic;

namespace Konsul.Mesh.Proxy.Core;

/// <summary>Traffic and status reports for the control plane.</summary>
public sealed partial class ProxyEngine
{
    private readonly Lock _collecting = new();
    private long _lastCollection;

    public TapManager Taps => _reporter.Taps;

    /// <summary>Why the last connection to the local app failed; empty once one has succeeded.</summary>
    public string AppError => _app.LastError;

    /// <summary>Null without Redis. <c>Error</c> is empty while it is usable.</summary>
    public (string Address, string Error, TimeSpan Latency)? RedisStatus =>
        _redis is null ? null : (_redis.Addresses, _redis.Error, _redis.LastLatency);

    public DateTimeOffset? CertificateExpiry => _identity.Current?.Identity.NotAfter;

    /// <summary>A gateway's certificate files that failed to reload or have expired.</summary>
    public IReadOnlyList<string> CertificateErrors => _files.Errors();

    /// <summary>Returns the traffic since the previous call.</summary>
    public CollectedTraffic CollectTraffic()
    {
        lock (_collecting)
        {
            _reporter.RecordOpenRequests(_authorizer.Connections.Concat(_outbound.Clients.All), _lastCollection);
            _lastCollection = _time.GetTimestamp();
            return _reporter.Edges?.Collect(_identity.Current?.Identity.Id.Datacenter) ?? new CollectedTraffic([], 0);
        }
    }
}
