using System.Collections.Immutable;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Proxy.NodeAgent.Storage;

/// <summary>A node with its services and checks, and the token that registered each service.</summary>
internal sealed record SavedNode(Register Registration, ImmutableDictionary<string, string?> Tokens)
{
    public static SavedNode Of(CatalogView catalog, string node, ImmutableDictionary<string, string?> tokens)
    {
        var registration = new Register
        {
            Node = catalog.Node(node)!,
            Services = [.. catalog.InstancesOn(node)],
            Checks = [.. catalog.Checks(node)],
        };
        return new SavedNode(registration, tokens);
    }
}
