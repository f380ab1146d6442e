using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Server.Replication;

/// <summary>The nodes of one kind, such as those of servers.</summary>
internal sealed class ServerNodes(Func<Node, bool> matches)
{
    private readonly NodeProjection<string> _names = new((_, node) => matches(node) ? [node.Name] : []);

    public IReadOnlyList<string> In(CatalogView catalog) => _names.Of(catalog);
}
