using System.Net.Security;
using Konsul.Mesh.Proxy.Core.Identity;

namespace Konsul.Mesh.Proxy.Core.Listeners.Ingress;

/// <summary>A Gateway's listener, compiled.</summary>
/// <param name="Certificates">Their files may not exist yet.</param>
internal sealed record GatewayListenerModel(string Name, int Port, string Hostname, FileSecret<SslStreamCertificateContext>[] Certificates)
{
    /// <summary>False if it relays connections.</summary>
    public bool IsHttp { get; init; } = true;

    /// <summary>Whether it relays connections by their TLS server name.</summary>
    public bool RoutesByServerName { get; init; }

    /// <summary>Null if clients need no certificate.</summary>
    public ClientValidation? Clients { get; init; }

    public IEnumerable<SslStreamCertificateContext> Loaded => Certificates.Where(c => c.IsLoaded).Select(c => c.Current);

    /// <summary>The first certificate that is valid for the server name, or else the first.</summary>
    public SslStreamCertificateContext? CertificateOf(string name) =>
        (Certificates.Length > 1 && Uri.CheckHostName(name) == UriHostNameType.Dns
            ? Loaded.FirstOrDefault(c => c.TargetCertificate.MatchesHostname(name))
            : null) ?? Loaded.FirstOrDefault();
}
