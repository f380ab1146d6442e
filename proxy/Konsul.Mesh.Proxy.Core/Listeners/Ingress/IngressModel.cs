using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Listeners.Ingress;

/// <summary>One port of an ingress gateway, compiled.</summary>
/// <param name="Tls">Null for a plaintext port.</param>
internal sealed record IngressModel(HostTable<IngressService> Hosts, IngressTls? Tls)
{
    /// <summary>Per-host certificates.</summary>
    public IReadOnlyList<(string Host, FileSecret<SslStreamCertificateContext> Certificate)> Certificates { get; init; } = [];

    /// <summary>Those of its hosts and rules.</summary>
    public IReadOnlyList<BasicAuthModel> BasicAuths { get; init; } = [];

    /// <summary>Empty unless the port is a Gateway's.</summary>
    public IReadOnlyList<GatewayListenerModel> Listeners
    {
        get;
        init
        {
            field = value;
            HasRelays = value.Any(listener => !listener.IsHttp);
        }
    } = [];

    /// <summary>Whether one of the <see cref="Listeners"/> relays connections.</summary>
    public bool HasRelays { get; private init; }

    /// <summary>Whether any port of the gateway asks for client certificates, so that no client may supply their header.</summary>
    public bool GatewayVerifiesClients { get; init; }

    /// <param name="authority">The Host header. Without a port, it has the scheme's.</param>
    /// <param name="name">Replaces the authority's host name.</param>
    public IngressService? Find(string? authority, string? name = null)
    {
        var service = Hosts.Find(HostName.Of(name ?? authority), HostName.PortOf(authority, Tls is not null));
        return HasRelays && service is { Listener.IsHttp: false } ? null : service;
    }

    /// <summary>Whether the host belongs to a listener that relays connections, which only its own server name reaches.</summary>
    public bool Relays(string? authority) => HasRelays && Hosts.Find(HostName.Of(authority)) is { Listener.IsHttp: false };

    /// <returns>Null if the service's clients need no certificate.</returns>
    public ClientValidation? ClientsOf(IngressService? service) => service?.Listener?.Clients ?? Tls?.Clients;

    /// <param name="name">The client's SNI, or empty.</param>
    /// <param name="isVerifiable">Whether the client can verify a certificate's key; null if that is unknown.</param>
    public SslStreamCertificateContext? CertificateOf(string name, Predicate<X509Certificate2>? isVerifiable = null) => Listeners.Count > 0
        ? Hosts.Find(HostName.Of(name))?.Listener!.CertificateOf(name, isVerifiable)
            ?? throw new AuthenticationException("No listener has a certificate for the server name.")
        : Certificates.Count == 0 || name.Length == 0 ? null : Hosts.Find(HostName.Of(name))?.Certificate?.Current;

    /// <param name="own">The gateway's mesh certificate.</param>
    public IEnumerable<ServedCertificate> Served(string listener, SslStreamCertificateContext own) => Tls is null
        ? []
        : Listeners.Count > 0
        ? Listeners.SelectMany(l => l.Loaded, (l, chain) => new ServedCertificate(listener, l.Hostname is "" ? "*" : l.Hostname, chain))
        : Certificates.Select(c => new ServedCertificate(listener, c.Host, c.Certificate.Current))
            .Append(new ServedCertificate(listener, "*", Tls.Certificate?.Current ?? own));

    /// <summary>The distinct certificates and roots loaded from files.</summary>
    public IEnumerable<IFileSecret> Secrets => Certificates.Select(c => c.Certificate).Append(Tls?.Certificate)
        .Concat(Listeners.SelectMany(l => l.Certificates)).OfType<IFileSecret>()
        .Concat(Listeners.Select(l => l.Clients).Append(Tls?.Clients).OfType<ClientValidation>().Select(clients => clients.Roots))
        .Distinct();
}
