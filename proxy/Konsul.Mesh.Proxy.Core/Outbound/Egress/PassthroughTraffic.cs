using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Outbound.Egress;

/// <summary>Records connections that match neither a service nor a Destination. The app chooses their hosts, so few get an edge.</summary>
internal sealed class PassthroughTraffic(RequestReporter reporter, MeshMetrics metrics)
{
    public const int MaxHosts = 64;

    /// <summary>The destination_service of all hosts. It is no valid service name.</summary>
    private const string Label = "(passthrough)";

    /// <summary>A host that is unused for so long makes room for another.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromHours(6);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, (TrafficRecorders Recorders, long Used)> _hosts = [];
    private OutsideCalls? _calls;

    public OutsideCalls Calls => LazyInitializer.EnsureInitialized(ref _calls, () => new OutsideCalls(this, reporter.Time));

    /// <param name="host">From the client. A single label depends on its search domains, so the address is reported instead.</param>
    public TcpSession Begin(ListenerState listener, EndPoint? client, IPEndPoint destination, string? host, ResponseFlag flag)
    {
        host = host?.Contains('.') == true ? host : ExternalHost.Of(destination.Address);
        var recorders = RecordersOf(listener.Model.Service, ExternalHost.Authority(host, destination.Port));
        return new TcpSession(reporter, recorders, listener, client) { ServerName = host, Flag = flag };
    }

    public void Sweep()
    {
        _calls?.Sweep();
        lock (_lock)
        {
            foreach (var (host, _) in _hosts.Where(h => reporter.Time.GetElapsedTime(h.Value.Used) > IdleTimeout)) _hosts.Remove(host);
        }
    }

    private TrafficRecorders RecordersOf(string source, string authority)
    {
        lock (_lock)
        {
            authority = _hosts.Count < MaxHosts || _hosts.ContainsKey(authority) ? authority : ExternalHost.Overflow;
            var recorders = _hosts.GetValueOrDefault(authority).Recorders
                ?? new TrafficRecorders(metrics, LabelsOf(source), ServiceProtocol.Tcp) { Authority = authority };
            _hosts[authority] = (recorders, reporter.Time.GetTimestamp());
            return recorders;
        }
    }

    private static TrafficLabels LabelsOf(string source) => new()
    {
        Reporter = Reporter.Source,
        SourceService = source,
        DestinationService = Label,
        DestinationNamespace = "",
        Protocol = "",
        MutualTls = false,
    };
}
