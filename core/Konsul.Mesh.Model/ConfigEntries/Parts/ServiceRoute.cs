using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>One rule of a router.</summary>
public sealed record ServiceRoute
{
    /// <summary>Null matches everything.</summary>
    public ServiceRouteMatch? Match { get; init; }

    /// <summary>Null keeps the service itself and all defaults.</summary>
    public ServiceRouteDestination? Destination { get; init; }

    /// <summary>Returns a redirect instead of forwarding. Konsul extension.</summary>
    public ServiceRouteRedirect? Redirect { get; init; }

    /// <summary>Returns a direct response instead of forwarding. Konsul extension.</summary>
    public ServiceRouteResponse? Response { get; init; }

    /// <summary>Mirrors the request and discards the mirror's response. Konsul extension.</summary>
    public ServiceRouteMirror? Mirror { get; init; }

    /// <summary>Delays or aborts a percentage of requests. Konsul extension.</summary>
    public ServiceRouteFault? Fault { get; init; }

    /// <summary>Responds to preflight requests and sets the CORS headers of other responses. Konsul extension.</summary>
    [JsonPropertyName("CORS")]
    public CorsPolicy? Cors { get; init; }
}
