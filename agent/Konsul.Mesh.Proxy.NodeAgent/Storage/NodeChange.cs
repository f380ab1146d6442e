using System.Collections.Immutable;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Proxy.NodeAgent.Storage;

/// <summary>A write to the node's state.</summary>
/// <param name="Tokens">The token for each service that the command writes to.</param>
internal sealed record NodeChange(Command Command, Dictionary<string, string?> Tokens)
{
    public ImmutableDictionary<string, string?> ApplyTo(ImmutableDictionary<string, string?> tokens) =>
        Command is Deregister removal ? tokens.RemoveRange(removal.ServiceIds) : tokens.SetItems(Tokens);
}
