using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Discovery.Streams;

/// <summary>Which instances a stream's proxy may see. Evaluated on the stream's loop at every state change.</summary>
/// <param name="Topics">Look again when one of them moves.</param>
/// <param name="Look">Which instances may be among the endpoints; null for all. Ends the stream by its exception.</param>
public sealed record EndpointVisibility(IReadOnlyList<Topic> Topics, Func<Func<ServiceInstance, bool>?> Look)
{
    /// <summary>Everybody may know everything.</summary>
    public static EndpointVisibility Unlimited { get; } = new([], static () => null);
}
