using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A route's match conditions.</summary>
public sealed record ServiceRouteMatch
{
    /// <summary>Holds the conditions, which must all match.</summary>
    [JsonPropertyName("HTTP")]
    public ServiceRouteHttpMatch? Http { get; init; }
}
