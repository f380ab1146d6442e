using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>One rule of a router.</summary>
public sealed record ServiceRoute
{
    /// <summary>Selects the requests of this route.</summary>
    /// <field default="every request"/>
    public ServiceRouteMatch? Match { get; init; }

    /// <summary>
    /// Says where the requests go, and how they are changed and retried. Set at most one of <c>Destination</c>, <c>Redirect</c> and
    /// <c>Response</c>.
    /// </summary>
    /// <field default="the service itself"/>
    public ServiceRouteDestination? Destination { get; init; }

    /// <summary>
    /// Responds with a redirect instead of forwarding. The parts of the URL that it does not set stay as in the request, and it must set at
    /// least one.
    /// </summary>
    /// <field mark="extension"/>
    public ServiceRouteRedirect? Redirect { get; init; }

    /// <summary>Responds directly instead of forwarding.</summary>
    /// <field mark="extension"/>
    public ServiceRouteResponse? Response { get; init; }

    /// <summary>
    /// Sends a copy of each request to another service, and discards that response. It cannot be combined with <c>Redirect</c> or
    /// <c>Response</c>.
    /// </summary>
    /// <field mark="extension"/>
    public ServiceRouteMirror? Mirror { get; init; }

    /// <summary>Delays or fails a share of the requests, for tests.</summary>
    /// <field mark="extension"/>
    public ServiceRouteFault? Fault { get; init; }

    /// <summary>Responds to preflight requests, and replaces the CORS headers of other responses.</summary>
    /// <field mark="extension"/>
    [JsonPropertyName("CORS")]
    public CorsPolicy? Cors { get; init; }

    /// <summary>Lists further mirrors, each of which gets a copy of its own. A route may have 16 in all.</summary>
    /// <field mark="extension"/>
    public ImmutableArray<ServiceRouteMirror> Mirrors { get; init => field = value.IsDefault ? [] : value; } = [];

    public ImmutableArray<ServiceRouteMirror> AllMirrors() => Mirror is null ? Mirrors : Mirrors.Insert(0, Mirror);
}
