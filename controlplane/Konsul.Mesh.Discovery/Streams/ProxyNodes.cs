using Konsul.Mesh.State;

namespace Konsul.Mesh.Discovery.Streams;

/// <summary>Finds the catalog node of a proxy that names none, so that any server can serve it.</summary>
public static class ProxyNodes
{
    /// <summary>The named node; else this server's if the id is registered there; else the only server's node that has it.</summary>
    public static string Resolve(StateView view, string named, string proxyId, string ownNode)
    {
        if (named.Length > 0)
            return named;
        var nodes = view.Cluster.Servers.Select(s => s.Name).Distinct().Where(n => view.Catalog.Instance(n, proxyId) is not null);
        return view.Catalog.Instance(ownNode, proxyId) is null && nodes.ToList() is [var only] ? only : ownNode;
    }
}
