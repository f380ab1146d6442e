using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Discovery.Streams;

/// <summary>Which instances a stream's proxy may see. Evaluated on the stream's loop at every state change.</summary>
/// <param name="Topics">The topics that trigger reevaluation.</param>
/// <param name="GetAccess">Returns the token's read access, equal while unchanged; null if unrestricted. Throws to end the stream.</param>
public sealed record EndpointVisibility(IReadOnlyList<Topic> Topics, Func<ReadAccess?> GetAccess)
{
    public static EndpointVisibility Unlimited { get; } = new([], static () => null);

    /// <summary>The accessor ID of the token; empty without ACLs.</summary>
    public string TokenAccessor { get; init; } = "";

    /// <summary>Whether the token may read a config entry, by kind and name, as of the last call of <see cref="GetAccess"/>.</summary>
    public Func<string, string, bool> ReadsEntry { get; init; } = static (_, _) => true;
}
