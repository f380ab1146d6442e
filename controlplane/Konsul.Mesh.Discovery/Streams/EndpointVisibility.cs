using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Discovery.Streams;

/// <summary>Which instances a stream's proxy may see. Evaluated on the stream's loop at every state change.</summary>
/// <param name="Topics">Look again when one of them moves.</param>
/// <param name="Look">What the token reads, equal while that is unchanged; null for everything. Throws to end the stream.</param>
public sealed record EndpointVisibility(IReadOnlyList<Topic> Topics, Func<ReadAccess?> Look)
{
    /// <summary>Everybody may know everything.</summary>
    public static EndpointVisibility Unlimited { get; } = new([], static () => null);
}
