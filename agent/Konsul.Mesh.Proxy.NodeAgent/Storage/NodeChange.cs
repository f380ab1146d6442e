using System.Collections.Immutable;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Proxy.NodeAgent.Storage;

/// <summary>A write to the node's state, and a line of its journal.</summary>
/// <param name="Command">In the log's format.</param>
/// <param name="Tokens">The token for each service that the command writes to.</param>
internal sealed record NodeChange(byte[] Command, Dictionary<string, string?> Tokens)
{
    /// <param name="decoded">This change's command.</param>
    public ImmutableDictionary<string, string?> ApplyTo(ImmutableDictionary<string, string?> tokens, Command decoded) =>
        decoded is Deregister removal ? tokens.RemoveRange(removal.ServiceIds) : tokens.SetItems(Tokens);
}
