using System.Net.Security;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Identity;

namespace Konsul.Mesh.Proxy.Core.Listeners.Ingress;

/// <summary>One port of an ingress gateway, compiled.</summary>
/// <param name="Tls">Null for a plain one.</param>
internal sealed record IngressModel(HostTable<IngressService> Hosts, IngressTls? Tls)
{
    /// <summary>Those of hosts that have their own.</summary>
    public IReadOnlyList<(string Host, FileSecret<SslStreamCertificateContext> Certificate)> Certificates { get; init; } = [];

    /// <param name="name">As a client asked for it, or empty.</param>
    public SslStreamCertificateContext? CertificateOf(string name) =>
        Certificates.Count == 0 || name.Length == 0 ? null : Hosts.Find(HostName.Of(name))?.Certificate?.Current;

    /// <param name="listener">Its name.</param>
    /// <param name="own">The gateway's certificate of the mesh.</param>
    public IEnumerable<ServedCertificate> Served(string listener, SslStreamCertificateContext own) => Tls is null ? []
        : Certificates.Select(c => new ServedCertificate(listener, c.Host, c.Certificate.Current)).Append(new ServedCertificate(listener, "*", Tls.Certificate?.Current ?? own));

    /// <summary>From files, each once.</summary>
    public IEnumerable<IFileSecret> Secrets => Certificates.Select(c => c.Certificate).Append(Tls?.Certificate).OfType<IFileSecret>().Distinct();
}
