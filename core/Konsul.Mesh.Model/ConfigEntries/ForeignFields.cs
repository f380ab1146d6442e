using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>The fields of Consul's config entries that ours do not store. <see cref="SupportedSettings"/> covers stored ones.</summary>
internal static class ForeignFields
{
    private const string GatewayFailures = "use MaxGatewayFailures";
    private const string Credentials = "the app must send its own credentials";

    private static readonly (Type Owner, UnsupportedField Field)[] Unsupported =
    [
        (typeof(ServiceDefaults), new("MaxRequestHeadersKB", "start the proxies with --max-head-bytes")),
        (typeof(PassiveHealthCheck), new("Consecutive5xx", "use MaxFailures")),
        (typeof(PassiveHealthCheck), new("ConsecutiveGatewayFailure", GatewayFailures)),
        (typeof(PassiveHealthCheck), new("EnforcingConsecutiveGatewayFailure", GatewayFailures)),
        (typeof(ConnectionLimits), new("PassiveHealthCheck", "put it beside Limits")),
        (typeof(MeshTlsDirection), new("ECDHCurves", "the system's TLS library chooses the key exchange")),
        (typeof(TerminatingGateway), new("CredentialInjection", Credentials)),
        (typeof(LinkedService), new("Credential", Credentials)),
        (typeof(IngressService), new("Meta", "put it in the Meta of the entry")),
        (typeof(RateLimit), new("Config", "this kind limits a service here, and the servers' API has options for its limits")),
    ];

    public static UnsupportedField? FindUnsupported(Type owner, string name) =>
        Unsupported.Where(row => row.Owner.IsAssignableFrom(owner)).Select(row => row.Field).FirstOrDefault(field => field.IsNamed(name));

    /// <summary>Keys are always fetched with SNI.</summary>
    /// <param name="key">In lower case, without underscores.</param>
    public static bool IsAlwaysOn(Type owner, string key) => owner == typeof(RemoteKeySet) && key == "usesni";
}
