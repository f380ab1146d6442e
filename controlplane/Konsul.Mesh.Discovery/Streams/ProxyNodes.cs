using System.Runtime.CompilerServices;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Discovery.Streams;

/// <summary>Finds the catalog node of a proxy that names none, so that any server can serve it.</summary>
public static class ProxyNodes
{
    /// <summary>Shared by the proxies that reconnect between two writes.</summary>
    private static readonly ConditionalWeakTable<StateView, ILookup<string, string>> NodesById = [];

    /// <summary>
    /// The named node; else the first that has the id of the proxy's host and this server; else the only server that has it; else the
    /// only node.
    /// </summary>
    public static string Resolve(StateView view, string named, string proxyId, string ownNode, string host = "")
    {
        if (named.Length > 0)
            return named;
        return Only([host]) ?? Only([ownNode]) ?? Only(view.Cluster.Servers.Select(s => s.Name).Distinct()) ?? Only(Others()) ?? ownNode;

        IEnumerable<string> Others() => NodesById.GetValue(view, v => v.Catalog.AllInstances.ToLookup(i => i.Id, i => i.Node))[proxyId]
            .Where(n => !KubernetesCatalog.IsPod(view.Catalog.Node(n)));

        string? Only(IEnumerable<string> nodes) =>
            nodes.Where(n => view.Catalog.Instance(n, proxyId) is not null).Take(2).ToList() is [var only] ? only : null;
    }
}
