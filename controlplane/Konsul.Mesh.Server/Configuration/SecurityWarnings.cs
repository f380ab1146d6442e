using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>Startup warnings about settings that leave the API or the keys exposed.</summary>
internal static class SecurityWarnings
{
    public static IEnumerable<string> Of(ServerSettings settings, OptionValues values)
    {
        if (values.TextOrNull("tls-ca-file") is not null && settings.Https?.ClientCaPath is null)
            yield return "--tls-ca-file has no effect without --tls-verify-incoming: client certificates are not checked";
        if (settings.AllowsMeshTls12)
            yield return "Proxies of this development server may use TLS 1.2 with each other (--mesh-tls-min-version TLSv1_2)";
        if (settings.KekCommand is null && !settings.IsDev && settings.KekFile == DefaultKekFile.Inside(settings.DataDirectory))
        {
            yield return $"SECURITY: the key-encryption key is in {settings.KekFile}, so a copy of the data directory reveals the CA's "
                + "key and the secrets. Move it to another volume and set --ca-kek-file";
        }

        var exposed = string.Join(", ", Exposure.RemoteApis(settings).Select(api => $"{api.EndPoint} ({api.Name})"));
        if (exposed.Length == 0)
        {
            var expectsOtherHosts = settings.JoinToken is not null || settings.Advertise is not null;
            if (expectsOtherHosts && !settings.IsDev && !values.IsSet("grpc-addr"))
            {
                yield return "Other hosts cannot reach this server's APIs, which stay on loopback unless ACLs deny by default. "
                    + $"Write a secure configuration with \"konsulctl init cluster\", or set --acl-enabled or --{Exposure.InsecureOption}";
            }

            yield break;
        }

        if (settings.Https?.ClientCaPath is not null)
            yield return $"--tls-verify-incoming applies only to --https-addr; {exposed} can be used without a client certificate";
        if (settings.Acl != AclMode.Deny)
        {
            var scripts = settings.EnableScriptChecks ? ", run commands on this host" : "";
            yield return $"SECURITY: ACLs {(settings.AclEnabled ? "allow by default" : "are disabled")} and the API listens on {exposed}. "
                + $"Anyone who can connect can read and change all data{scripts} "
                + $"and obtain a certificate for any service. Turn ACLs on, and remove --{Exposure.InsecureOption}";
        }
    }
}
