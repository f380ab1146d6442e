using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// Rejects settings that are valid in Consul but that the proxies do not implement. Apply it to new writes only: entries that are
/// already stored must still load.
/// </summary>
public static class SupportedSettings
{
    /// <summary>The one built-in extension that neither filters nor changes traffic.</summary>
    private const string LoggingExtension = "builtin/otel-access-logging";

    private const string NoEnvoy = "the proxies are not Envoy";
    private const string NoSds = "use CertFile and KeyFile";

    /// <exception cref="ConfigEntryException">Names the first unsupported field.</exception>
    public static void Require(ConfigEntry entry)
    {
        ExternalCheckReader.Validate(entry);
        switch (entry)
        {
            case ProxyDefaults defaults:
                Extensions(defaults.EnvoyExtensions);
                ProxyConfigRules.CheckDefaults(defaults.Config);
                break;
            case ServiceDefaults defaults:
                Defaults(defaults);
                break;
            case MeshConfig mesh:
                Mesh(mesh);
                break;
            case ServiceResolver resolver:
                Resolver(resolver);
                break;
            case IngressGateway gateway:
                Ingress(gateway);
                break;
            case JwtProvider { JsonWebKeySet.Remote.JwksCluster.TlsCertificates: { } trust }:
                const string At = "JSONWebKeySet.Remote.JWKSCluster.TLSCertificates";
                const string Instead = "use TrustedCA.Filename, InlineString or InlineBytes";
                Reject(trust.CaCertificateProviderInstance is not null, $"{At}.CaCertificateProviderInstance", Instead);
                Reject(trust.TrustedCa is { EnvironmentVariable.Length: > 0 }, $"{At}.TrustedCA.EnvironmentVariable", Instead);
                break;
        }
    }

    internal static void Reject(bool isSet, string field, string advice) =>
        Rule.Require(!isSet, field, $"{field} is not supported: {advice}");

    private static void Defaults(ServiceDefaults defaults)
    {
        Extensions(defaults.EnvoyExtensions);

        // Proxies get these as the rules of a rate limit, and the instance's own limit is one more.
        const string Routes = "RateLimits.InstanceLevel.Routes";
        const int MaxRoutes = RateLimitRules.MaxRules - 1;
        var routes = defaults.RateLimits?.InstanceLevel?.Routes.Length ?? 0;
        Rule.Require(routes <= MaxRoutes, Routes, $"{Routes} has more than {MaxRoutes} entries");
        Reject(
            defaults.Destination?.Addresses.Any(a => ExternalHost.Normalize(a) is null && !DestinationModel.IsPattern(a)) == true,
            "Destination.Addresses", "write an internationalized name in Punycode");
        Rule.Require(
            defaults.ExternalSni.Length == 0 || Names.IsHostName(defaults.ExternalSni), "ExternalSNI", "ExternalSNI must be a host name");
        Upstream("UpstreamConfig.Defaults", defaults.UpstreamConfig?.Defaults);
        foreach (var (i, upstream) in (defaults.UpstreamConfig?.Overrides ?? []).Index())
        {
            Upstream($"UpstreamConfig.Overrides[{i}]", upstream);
        }
    }

    private static void Upstream(string at, UpstreamSettings? upstream)
    {
        Rule.OptionalPeer($"{at}.Peer", upstream?.Peer ?? "");
        Reject(upstream is { EnvoyListenerJson.Length: > 0 }, $"{at}.EnvoyListenerJSON", NoEnvoy);
        Reject(upstream is { EnvoyClusterJson.Length: > 0 }, $"{at}.EnvoyClusterJSON", NoEnvoy);
    }

    /// <summary>Consul runs an extension whether or not it is Required, so an optional one may be an authorization filter too.</summary>
    private static void Extensions(IEnumerable<EnvoyExtension> extensions)
    {
        foreach (var (i, extension) in extensions.Index().Where(e => e.Item.Name != ExternalCheck.ExtensionName))
        {
            Reject(
                extension.Required || extension.Name != LoggingExtension, $"EnvoyExtensions[{i}]",
                $"{NoEnvoy} and cannot run the {(extension.Required ? "Required " : "")}extension \"{DisplayText.Of(extension.Name)}\"");
        }
    }

    /// <summary>TLS 1.3 satisfies every TLSMinVersion, and CipherSuites applies only to earlier versions.</summary>
    private static void Mesh(MeshConfig mesh)
    {
        foreach (var (name, tls) in new[] { ("Incoming", mesh.Tls?.Incoming), ("Outgoing", mesh.Tls?.Outgoing) })
        {
            Reject(
                tls?.TlsMaxVersion is "TLSv1_0" or "TLSv1_1" or "TLSv1_2", $"TLS.{name}.TLSMaxVersion", "mesh traffic always uses TLS 1.3");
        }

        Reject(
            mesh.Http is { SanitizeXForwardedClientCert: true }, "HTTP.SanitizeXForwardedClientCert",
            "sidecars always replace X-Forwarded-Client-Cert with the verified caller's identity");
    }

    private static void Resolver(ServiceResolver resolver)
    {
        Rule.OptionalPeer("Redirect.Peer", resolver.Redirect?.Peer ?? "");
        foreach (var (subset, failover) in resolver.Failover)
        {
            foreach (var (i, target) in failover.Targets.Index())
            {
                Rule.OptionalPeer($"Failover[\"{DisplayText.Of(subset)}\"].Targets[{i}].Peer", target.Peer);
            }
        }
    }

    private static void Ingress(IngressGateway gateway)
    {
        IngressTls("TLS", gateway.Tls);
        foreach (var (i, listener) in gateway.Listeners.Index())
        {
            IngressTls($"Listeners[{i}].TLS", listener.Tls);
            var owners = new Dictionary<string, string>(StringComparer.Ordinal);
            foreach (var (j, service) in listener.Services.Index())
            {
                foreach (var host in service.Hosts.Select(HostSpelling.Normalize))
                {
                    var at = $"Listeners[{i}].Services[{j}].Hosts";
                    var owner = owners[host] = owners.GetValueOrDefault(host, service.Name);
                    Rule.Require(owner == service.Name, at, $"{at} has another spelling of {DisplayText.Of(host)}, a host of {owner}");
                }

                Reject(IsSet(service.Tls?.Sds), $"Listeners[{i}].Services[{j}].TLS.SDS", NoSds);
            }
        }
    }

    private static void IngressTls(string at, GatewayTls? tls)
    {
        Reject(IsSet(tls?.Sds), $"{at}.SDS", NoSds);
        Reject(tls?.TlsMaxVersion is "TLSv1_0" or "TLSv1_1", $"{at}.TLSMaxVersion", "the lowest version is TLSv1_2");
    }

    private static bool IsSet(GatewaySds? sds) => sds is { ClusterName.Length: > 0 } or { CertResource.Length: > 0 };
}
