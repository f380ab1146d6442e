using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Requests;

namespace Konsul.Mesh.Proxy.Core.Outbound.Egress;

/// <summary>Traffic that leaves the mesh: to a Destination, or straight to the address that the app dialed.</summary>
internal sealed class EgressModule
{
    private readonly DestinationHosts _hosts;

    public EgressModule(EngineContext context, DestinationHosts hosts, PlaintextClusters plaintext, RequestReporter reporter)
    {
        _hosts = hosts;
        var direct = new OriginalDestinationProxy(context.Options.PassthroughConnectTimeout, context.Options.TransportTime, context.Log);
        Passthrough = new PassthroughTraffic(reporter, context.Metrics);
        var names = new ResolvedNames(context.Options.Network, context.Time);
        Router = new EgressRouter(direct, plaintext, Passthrough, names, context.Time, context.Log);
    }

    public EgressRouter Router { get; }

    public PassthroughTraffic Passthrough { get; }

    /// <summary>Ends the calls that the configuration has ceased to allow, including those that raced with the change.</summary>
    /// <param name="inbound">The connections from peers, on which a terminating gateway receives its calls to Destinations.</param>
    public void Sweep(ProxySnapshot snapshot, IEnumerable<ConnectionState> inbound)
    {
        Router.Sweep(snapshot.Inbound?.Capture is { MeshOnly: true });
        _hosts.Sweep();
        if (snapshot.Gateway is null)
        {
            return;
        }

        foreach (var connection in inbound)
        {
            if (_hosts.IsWithdrawn(connection.DestinationHost))
            {
                connection.Abort();
            }

            connection.Requests.AbortWhere(request => _hosts.IsWithdrawn((request as ProxyRequest)?.Cluster));
        }
    }
}
