using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Settings for one upstream, or defaults for all.</summary>
public sealed record UpstreamSettings
{
    /// <summary>Names the upstream service. It is required in <c>Overrides</c>, and must be empty in <c>Defaults</c>.</summary>
    public string Name { get; init => field = value ?? ""; } = "";

    /// <summary>
    /// Names the peer that exports the upstream, in <c>Overrides</c> only. The value <c>default</c> means no peer, because earlier releases
    /// accepted it.
    /// </summary>
    public string Peer { get; init => field = value is null or "default" ? "" : value; } = "";

    /// <summary>The proxies are not Envoy.</summary>
    /// <field mark="rejected"/>
    [JsonPropertyName("EnvoyListenerJSON")]
    public string EnvoyListenerJson { get; init => field = value ?? ""; } = "";

    /// <summary>The proxies are not Envoy.</summary>
    /// <field mark="rejected"/>
    [JsonPropertyName("EnvoyClusterJSON")]
    public string EnvoyClusterJson { get; init => field = value ?? ""; } = "";

    /// <summary>Sets the protocol with which this caller treats the upstream.</summary>
    /// <field default="the upstream's own" values="tcp http http2 grpc"/>
    public string Protocol { get; init => field = value ?? ""; } = "";

    /// <summary>
    /// Limits the time, in milliseconds, to connect to an instance, including TLS. It applies only while the resolver leaves
    /// <c>ConnectTimeout</c> at 5 s. More than 10 minutes counts as 10 minutes.
    /// </summary>
    /// <field default="the resolver's `ConnectTimeout`"/>
    public int ConnectTimeoutMs { get; init; }

    /// <summary>Sets the circuit breakers, which count per sidecar and upstream.</summary>
    /// <field default="no limits"/>
    public ConnectionLimits? Limits { get; init; }

    /// <summary>
    /// Tunes outlier detection, which ejects the instances whose calls fail. Without this field, it runs with its defaults.
    /// </summary>
    public PassiveHealthCheck? PassiveHealthCheck { get; init; }

    /// <summary>Makes the caller's proxy probe each instance, in addition to the catalog's health checks.</summary>
    /// <field mark="extension"/>
    public UpstreamHealthCheck? HealthCheck { get; init; }

    /// <summary>Chooses how this caller reaches the upstream in another datacenter or at a peer.</summary>
    /// <field default="the upstream's own"/>
    public MeshGatewayConfig? MeshGateway { get; init; }

    /// <summary>Envoy uses it to spread connections over its threads.</summary>
    /// <field mark="inert" values="exact_balance"/>
    public string BalanceOutboundConnections { get; init => field = value ?? ""; } = "";

    /// <summary>The <see cref="PeeredName"/> of an override's upstream.</summary>
    public string Key() => PeeredName.Of(Name, Peer);
}
