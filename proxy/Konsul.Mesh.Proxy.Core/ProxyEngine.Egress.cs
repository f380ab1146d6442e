using Konsul.Mesh.Model;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Outbound.Egress;

namespace Konsul.Mesh.Proxy.Core;

/// <summary>Traffic that leaves the mesh.</summary>
public sealed partial class ProxyEngine
{
    private readonly EgressRouter _egress;
    private readonly DestinationHosts _hosts;

    private EgressRouter CreateEgressRouter() => new(
        new OriginalDestinationProxy(_options.PassthroughConnectTimeout, _time, _log), new PassthroughTraffic(_reporter, _metrics),
        new ResolvedNames(_options.Network, _time), _time, _log);

    private DestinationHosts CreateDestinationHosts(MeshDialer dialer, IRandom random) => new(
        name => _model.Clusters.GetValueOrDefault(name),
        (config, parent) => new(config, Current.Service, dialer, _identity, _options, _metrics, _time, random, _log, deferMetrics: true)
        {
            Parent = parent,
        });

    /// <summary>Ends the calls that the configuration has ceased to allow, including those that raced with the change.</summary>
    private void SweepEgress()
    {
        _egress.Sweep(Current.Inbound?.Capture is { MeshOnly: true });
        _hosts.Sweep();
        foreach (var connection in Current.Gateway is null ? [] : _authorizer.Connections)
        {
            if (_hosts.IsWithdrawn(connection.DestinationHost)) connection.Abort();
            connection.Requests.AbortWhere(request => _hosts.IsWithdrawn((request as ProxyRequest)?.Cluster));
        }
    }
}
