using Konsul.Mesh.Model;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Features.Autopilot;

/// <summary>What becomes of the records of a server that autopilot has replaced.</summary>
internal static class Retirement
{
    /// <summary>
    /// It may only have been unreachable, so it can return unless another server has taken its name. Its node leaves the catalog too,
    /// unless users have registered services on it.
    /// </summary>
    public static Command Of(StateView view, string id)
    {
        if (view.Cluster.Server(id) is not { } server)
        {
            return new RemoveServer { Id = id, MayReturn = true };
        }

        var isNameTaken = view.Cluster.Servers.Any(other => other.Id != id && other.Name == server.Name);
        var removal = new RemoveServer { Id = id, MayReturn = !isNameTaken };
        var isNodeUsed = isNameTaken || view.Catalog.InstancesOn(server.Name).Any(instance => instance.Id != Names.ServerService);
        return isNodeUsed ? removal : new Batch { Commands = [removal, new Deregister { Node = server.Name }] };
    }
}
