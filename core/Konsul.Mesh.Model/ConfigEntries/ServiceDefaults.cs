using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// A <c>service-defaults</c> entry sets the protocol of the service that it is named after, and how that service's sidecars accept and make
/// calls. It overrides <c>proxy-defaults</c>.
/// </summary>
public sealed record ServiceDefaults : ConfigEntry
{
    public const string KindWord = "service-defaults";

    public override string Kind => KindWord;

    /// <summary>Declares what the service speaks. Routers, splitters and permissions need an HTTP-based protocol.</summary>
    /// <field default="from `proxy-defaults`, else detected" values="tcp http http2 grpc"/>
    public string Protocol { get; init => field = value ?? ""; } = "";

    /// <summary>Says how the app's calls reach its sidecar: through the ports of registered upstreams, or by being captured.</summary>
    /// <field default="from `proxy-defaults`, else `direct`" values="direct transparent"/>
    public string Mode { get; init => field = value ?? ""; } = "";

    /// <summary>Configures the capture of traffic.</summary>
    public TransparentProxyConfig? TransparentProxy { get; init; }

    /// <summary>
    /// Says whether a transparent sidecar also accepts plaintext connections. <c>permissive</c> needs
    /// <c>AllowEnablingPermissiveMutualTLS</c> in the <c>mesh</c> entry.
    /// </summary>
    /// <field default="from `proxy-defaults`, else `strict`" values="strict permissive"/>
    [JsonPropertyName("MutualTLSMode")]
    public string MutualTlsMode { get; init => field = value ?? ""; } = "";

    /// <summary>Chooses how callers in other datacenters reach this service.</summary>
    /// <field default="from `proxy-defaults`"/>
    public MeshGatewayConfig? MeshGateway { get; init; }

    /// <summary>Serves some paths of the app without mTLS or intentions, for probes and metrics.</summary>
    /// <field default="from `proxy-defaults`"/>
    public ExposeConfig? Expose { get; init; }

    /// <summary>
    /// Gives the TLS server name that callers send instead of the mesh's own. The service then cannot have subsets, redirects or failover.
    /// </summary>
    [JsonPropertyName("ExternalSNI")]
    public string ExternalSni { get; init => field = value ?? ""; } = "";

    /// <summary>Configures the calls that this service makes to others.</summary>
    public UpstreamDefaults? UpstreamConfig { get; init; }

    /// <summary>Makes the entry stand for hosts outside the mesh, which callers reach through a terminating gateway.</summary>
    public ServiceDestination? Destination { get; init; }

    /// <summary>Limits the connections that each sidecar accepts from other proxies. Further connections are closed.</summary>
    /// <field default="`16384`"/>
    public int MaxInboundConnections { get; init; }

    /// <summary>Limits the time, in milliseconds, that the sidecar takes to connect to its app.</summary>
    /// <field default="`1000`"/>
    public int LocalConnectTimeoutMs { get; init; }

    /// <summary>
    /// Limits the time, in milliseconds, from a request's headers to the end of the app's response. The caller then gets 504. Upgrades are
    /// exempt.
    /// </summary>
    /// <field default="no limit"/>
    public int LocalRequestTimeoutMs { get; init; }

    /// <summary>
    /// Limits the requests that each instance works on at once. Further ones wait before the app, and their callers take turns. It is a
    /// number, <c>auto</c> for a limit that each instance finds when it is overloaded, or <c>none</c>.
    /// </summary>
    /// <field mark="extension" default="from `proxy-defaults`, else `none`"/>
    public string ConcurrencyLimit { get; init => field = value ?? ""; } = "";

    /// <summary>
    /// Ranks the callers whose requests wait at <c>ConcurrencyLimit</c>, the most important one first. The others come last. A caller is
    /// <c>NAME</c>, <c>NAMESPACE/NAME</c> or either with <c>@PEER</c>.
    /// </summary>
    /// <field mark="extension"/>
    public ImmutableArray<string> CallerPriority { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Envoy uses it to spread connections over its threads.</summary>
    /// <field mark="inert" values="exact_balance"/>
    public string BalanceInboundConnections { get; init => field = value ?? ""; } = "";

    /// <summary>
    /// Limits the requests that each instance accepts. For a limit that all instances share, write a <c>rate-limit</c> entry.
    /// </summary>
    public InstanceRateLimits? RateLimits { get; init; }

    /// <summary>
    /// Adds external authorization with <c>builtin/ext-authz</c>. An optional <c>builtin/otel-access-logging</c> has no effect, and any
    /// other extension is rejected.
    /// </summary>
    public ImmutableArray<EnvoyExtension> EnvoyExtensions { get; init => field = value.IsDefault ? [] : value; } = [];
}
