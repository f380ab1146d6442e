using System.Collections.Immutable;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>The way to a service of another datacenter: to its instances, or, while it has any, to the mesh gateways there or here.</summary>
internal static class RemoteEndpoints
{
    private const string Local = "local";
    private const string Remote = "remote";

    /// <returns>Default while it is not known.</returns>
    /// <param name="view">The state here.</param>
    /// <param name="target">In another datacenter.</param>
    /// <param name="remote">What is known of that.</param>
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

        var gateways = target.MeshGateway == Local
            ? [.. MeshGateways.Of(view, fromAfar: false)]
            : remote.Services.GetValueOrDefault(RemoteService.GatewaysOf(target.Datacenter));
        if (gateways.IsDefault || instances.All(e => e.Identities.Length == 0))
        {
            return gateways;
        }

        // The gateway picks the instance, so any of their identities may answer.
        var names = instances.Select(e => e.Identities.Length > 0 ? e.Identities : QualifiedName.NameOf(target.Service));
        var identities = string.Join(',', names.Distinct().Order(StringComparer.Ordinal));
        return [.. gateways.Select(g => g with { Identities = identities })];
    }

    /// <summary>What must be known for it.</summary>
    public static IEnumerable<RemoteService> Needs(ClusterTarget target) =>
        target.MeshGateway == Remote ? [target.Remote, RemoteService.GatewaysOf(target.Datacenter)] : [target.Remote];

    /// <summary>A change of none of these changes the way.</summary>
    public static IEnumerable<Topic> Topics(StateView view, ClusterTarget target) =>
        Needs(target).Select(s => Topic.Remote(s.Datacenter, s.Service)).Concat(target.MeshGateway == Local ? MeshGateways.Topics(view) : []);
}
