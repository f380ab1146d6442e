using System.Net;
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

        var exposed = string.Join(", ", WithoutClientVerification(settings)
            .Where(l => !IPAddress.IsLoopback(l.EndPoint.Address)).Select(l => $"{l.EndPoint} ({l.Name})"));
        if (exposed.Length == 0)
            yield break;
        if (settings.Https?.ClientCaPath is not null)
            yield return $"--tls-verify-incoming applies only to --https-addr; {exposed} can be used without a client certificate";
        if (!settings.AclEnabled)
        {
            yield return $"SECURITY: ACLs are disabled and the API listens on {exposed}. Anyone who can connect can read and change all "
                + $"data{(settings.EnableScriptChecks ? ", run commands on this host" : "")} and obtain a certificate for any service. "
                + "Set --acl-enabled, or listen on 127.0.0.1";
        }
    }

    private static IEnumerable<(string Name, IPEndPoint EndPoint)> WithoutClientVerification(ServerSettings settings)
    {
        if (settings.HttpEnabled)
            yield return ("HTTP", settings.Http.ToEndPoint());
        foreach (var also in settings.HttpAlso.OfType<IPEndPoint>())
            yield return ("HTTP", also);
        if (settings.Https is { ClientCaPath: null } https)
            yield return ("HTTPS", https.Address.ToEndPoint());
        yield return ("gRPC", settings.Grpc.ToEndPoint());
        if (settings.EtcdAddress is { } etcd)
            yield return ("etcd", etcd.ToEndPoint());
    }
}
