using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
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

    public bool HasEcdsaAndRsa => Certificates.Length > 1 && Loaded.DistinctBy(c => c.TargetCertificate.GetKeyAlgorithm()).Count() > 1;

    /// <summary>The first certificate that is valid for the server name and that the client can verify, or else the nearest.</summary>
    /// <param name="isVerifiable">Null for any.</param>
    public SslStreamCertificateContext? CertificateOf(string name, Predicate<X509Certificate2>? isVerifiable = null)
    {
        if (Certificates.Length == 1)
        {
            return Loaded.FirstOrDefault();
        }

        var isName = Uri.CheckHostName(name) == UriHostNameType.Dns;
        return Loaded
            .OrderByDescending(context => isName && context.TargetCertificate.MatchesHostname(name))
            .ThenByDescending(context => isVerifiable?.Invoke(context.TargetCertificate) != false)
            .FirstOrDefault();
    }
}
