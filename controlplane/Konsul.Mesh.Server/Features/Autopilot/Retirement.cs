using Konsul.Mesh.Model;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Features.Autopilot;

/// <summary>What becomes of the records of a server that leaves the cluster.</summary>
internal static class Retirement
{
    /// <summary>A replaced server may only have been unreachable, so it can return unless another server has taken its name.</summary>
    public static Command Of(StateView view, string id) => Of(view, id, mayReturn: !HasNamesake(view, id));

    /// <summary>Its node leaves the catalog too, unless another server has its name or users have registered services on it.</summary>
    public static Command Of(StateView view, string id, bool mayReturn)
    {
        var removal = new RemoveServer { Id = id, MayReturn = mayReturn };
        if (view.Cluster.Server(id) is not { Name.Length: > 0 } server || HasNamesake(view, id))
        {
            return removal;
        }

        var hasServices = view.Catalog.InstancesOn(server.Name).Any(instance => instance.Id != Names.ServerService);
        return hasServices ? removal : new Batch { Commands = [removal, new Deregister { Node = server.Name }] };
    }

    private static bool HasNamesake(StateView view, string id) =>
        view.Cluster.Server(id) is { } server && view.Cluster.Servers.Any(other => other.Id != id && other.Name == server.Name);
}
