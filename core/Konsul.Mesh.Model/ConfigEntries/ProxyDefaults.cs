using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// The <c>proxy-defaults</c> entry holds defaults for every service, which <c>service-defaults</c> and registrations override. Its name is
/// always <c>global</c>.
/// </summary>
public sealed record ProxyDefaults : ConfigEntry
{
    public const string KindWord = "proxy-defaults";

    public override string Kind => KindWord;

    /// <summary>Holds proxy settings by key. For example, <c>protocol</c> sets the default protocol of every service.</summary>
    public ImmutableSortedDictionary<string, JsonElement> Config { get; init => field = value ?? field; } =
        ImmutableSortedDictionary<string, JsonElement>.Empty;

    /// <summary>Says how an app's calls reach its sidecar: through the ports of registered upstreams, or by being captured.</summary>
    /// <field default="`direct`" values="direct transparent"/>
    public string Mode { get; init => field = value ?? ""; } = "";

    /// <summary>Configures the capture of traffic.</summary>
    public TransparentProxyConfig? TransparentProxy { get; init; }

    /// <summary>
    /// Says whether transparent sidecars also accept plaintext connections. <c>permissive</c> needs <c>AllowEnablingPermissiveMutualTLS</c>
    /// in the <c>mesh</c> entry.
    /// </summary>
    /// <field default="`strict`" values="strict permissive"/>
    [JsonPropertyName("MutualTLSMode")]
    public string MutualTlsMode { get; init => field = value ?? ""; } = "";

    /// <summary>Chooses how callers reach services in other datacenters.</summary>
    public MeshGatewayConfig? MeshGateway { get; init; }

    /// <summary>Serves some paths of each app without mTLS or intentions, for probes and metrics.</summary>
    public ExposeConfig? Expose { get; init; }

    /// <summary>
    /// Limits the requests that each instance of every service works on at once. It is a number, <c>auto</c> for a limit that each
    /// instance finds when it is overloaded, or <c>none</c>.
    /// </summary>
    /// <field mark="extension" default="`none`"/>
    public string ConcurrencyLimit { get; init => field = value ?? ""; } = "";

    /// <summary>Configures the access log of every proxy.</summary>
    public AccessLogsConfig? AccessLogs { get; init; }

    /// <summary>
    /// Adds external authorization with <c>builtin/ext-authz</c>. An optional <c>builtin/otel-access-logging</c> has no effect, and any
    /// other extension is rejected.
    /// </summary>
    public ImmutableArray<EnvoyExtension> EnvoyExtensions { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Failover targets are always tried in the listed order.</summary>
    /// <field mark="inert"/>
    public FailoverPolicy? FailoverPolicy { get; init; }

    /// <summary>Makes callers prefer the instances near them, unless a service's resolver sets this field itself.</summary>
    public PrioritizeByLocality? PrioritizeByLocality { get; init; }
}
