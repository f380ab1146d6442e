using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>One service behind a listener.</summary>
public sealed record IngressService
{
    /// <summary>Names the service. On an HTTP listener, <c>*</c> stands for every service of a namespace that has a sidecar.</summary>
    /// <field default="required"/>
    public string Name { get; init => field = value ?? ""; } = "";

    /// <summary>
    /// Lists the hosts that lead to the service: exact names, wildcards such as <c>*.example.com</c>, or <c>*</c>. A <c>tcp</c> listener
    /// and the service <c>*</c> cannot have hosts. Outside the default namespace, the default is <c>NAME.ingress.NAMESPACE.*</c>.
    /// </summary>
    /// <field default="`NAME.ingress.*`"/>
    public ImmutableArray<string> Hosts { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Sets a certificate for this service's hosts.</summary>
    [JsonPropertyName("TLS")]
    public IngressServiceTls? Tls { get; init; }

    /// <summary>Requires a JWT for this service, in addition to the listener's <c>JWT</c>.</summary>
    /// <field mark="extension"/>
    [JsonPropertyName("JWT")]
    public IntentionJwt? Jwt { get; init; }

    /// <summary>Edits the headers of the request.</summary>
    public HeaderModifiers? RequestHeaders { get; init; }

    /// <summary>Edits the headers of the response, including the gateway's own responses.</summary>
    public HeaderModifiers? ResponseHeaders { get; init; }

    /// <summary>Limits the gateway's TCP connections and upgrades to the service.</summary>
    /// <field default="from `Defaults`"/>
    public int MaxConnections { get; init; }

    /// <summary>Limits the requests that started while their instance had no open connection.</summary>
    /// <field default="from `Defaults`"/>
    public int MaxPendingRequests { get; init; }

    /// <summary>Limits the requests whose response is not complete.</summary>
    /// <field default="from `Defaults`"/>
    public int MaxConcurrentRequests { get; init; }

    /// <summary>Tunes outlier detection for the service's instances.</summary>
    /// <field default="from `Defaults`"/>
    public PassiveHealthCheck? PassiveHealthCheck { get; init; }

    /// <summary>Restricts who may call the service, limits the size of requests and compresses responses.</summary>
    /// <field mark="extension"/>
    public EdgePolicy? Edge { get; init; }
}
