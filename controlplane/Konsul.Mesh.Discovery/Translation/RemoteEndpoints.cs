using System.Collections.Immutable;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Endpoints of a service in another datacenter, dialed directly or through local or remote mesh gateways.</summary>
internal static class RemoteEndpoints
{
    public const string Local = "local";
    private const string Remote = "remote";

    /// <returns>Default while it is not known.</returns>
    /// <param name="target">In another datacenter.</param>
    /// <param name="visibility">Leaves out instances that one proxy may not know of.</param>
    public static ImmutableArray<Endpoint> Of(StateView view, ClusterTarget target, RemoteView remote, ServiceVisibility visibility)
    {
        if (!remote.Services.TryGetValue(target.Remote, out var instances))
        {
            return default;
        }

        instances = instances.RemoveAll(e => !visibility.Sees(target.Service, e));
        if (instances.IsEmpty || target.MeshGateway is not (Local or Remote))
        {
            return instances;
        }

        var theirs = remote.Services.GetValueOrDefault(RemoteService.GatewaysOf(target.Datacenter));
        var gateways = target.MeshGateway == Local ? [.. MeshGateways.Of(view, useWanAddress: false)] : theirs;
        if (gateways.IsDefaultOrEmpty)
        {
            return gateways;
        }

        var names = instances.Select(e => e.Identities.Length > 0 ? e.Identities : QualifiedName.NameOf(target.Service));
        var identities = instances.All(e => e.Identities.Length == 0) ? "" : string.Join(',', names.Distinct().Order(StringComparer.Ordinal));
        var via = Join(gateways);
        var far = target.MeshGateway == Local && !theirs.IsDefault ? Join(theirs) : "";
        return
        [
            .. instances.Select(e => e with
            {
                Identities = identities,
                Gateways = via,
                FarGateways = far,
                DirectPort = 0,
                SecondaryAddress = "",
            }),
        ];
    }

    /// <summary>A mesh gateway's way to another datacenter: one endpoint, behind all of that datacenter's gateways.</summary>
    /// <returns>Default while they are not known.</returns>
    public static ImmutableArray<Endpoint> OfDatacenter(string datacenter, RemoteView remote) =>
        remote.Services.GetValueOrDefault(RemoteService.GatewaysOf(datacenter)) is var gateways && gateways.IsDefaultOrEmpty
            ? gateways
            : [new Endpoint(datacenter, gateways[0].Address, gateways[0].Port, 1) { Gateways = Join(gateways) }];

    /// <summary>Gateways behind one load balancer have the same address.</summary>
    public static string Join(IEnumerable<Endpoint> gateways) =>
        string.Join(' ', gateways.Select(g => g.Authority()).Where(a => !a.Contains(' ')).Distinct().Order(StringComparer.Ordinal));

    /// <summary>The remote services needed to resolve the target.</summary>
    public static IEnumerable<RemoteService> Needs(ClusterTarget target) =>
        target.MeshGateway is Local or Remote ? [target.Remote, RemoteService.GatewaysOf(target.Datacenter)] : [target.Remote];

    /// <summary>The topics that the target's endpoints depend on.</summary>
    public static IEnumerable<Topic> Topics(StateView view, ClusterTarget target) =>
        Needs(target).Select(s => Topic.Remote(s.Datacenter, s.Service)).Concat(target.MeshGateway == Local ? MeshGateways.Topics(view) : []);
}
