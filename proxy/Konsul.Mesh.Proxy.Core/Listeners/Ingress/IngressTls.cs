using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Identity;

namespace Konsul.Mesh.Proxy.Core.Listeners.Ingress;

/// <summary>The TLS settings of an ingress port.</summary>
/// <param name="Certificate">Null uses the gateway's mesh certificate.</param>
internal sealed record IngressTls(FileSecret<SslStreamCertificateContext>? Certificate, SslProtocols Versions, CipherSuitesPolicy? Ciphers)
{
    private static readonly TlsCipherSuite[] OfTls13 =
        [TlsCipherSuite.TLS_AES_128_GCM_SHA256, TlsCipherSuite.TLS_AES_256_GCM_SHA384, TlsCipherSuite.TLS_CHACHA20_POLY1305_SHA256];

    private static readonly List<SslApplicationProtocol> Http = [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11];

    /// <summary>Null if clients need no certificate.</summary>
    public ClientValidation? Clients { get; init; }

    /// <exception cref="NotSupportedException">The settings are not supported.</exception>
    public static IngressTls Of(GatewayTls written, FileSecret<SslStreamCertificateContext>? certificate)
    {
        if (written.TlsMaxVersion is "TLSv1_0" or "TLSv1_1")
        {
            throw new NotSupportedException($"{written.TlsMaxVersion} is not supported; the minimum version is TLSv1_2.");
        }

        var versions = (written.TlsMinVersion == "TLSv1_3" ? SslProtocols.None : SslProtocols.Tls12)
            | (written.TlsMaxVersion == "TLSv1_2" ? SslProtocols.None : SslProtocols.Tls13);
        if (versions == SslProtocols.Tls13 && !Platform.HasTls13)
        {
            throw new NotSupportedException($"TLSMinVersion TLSv1_3 is not supported on {Platform.Name}.");
        }

        var suites = new List<TlsCipherSuite>();
        foreach (var name in written.CipherSuites)
        {
            if (!Enum.TryParse<TlsCipherSuite>(name, out var suite))
            {
                throw new NotSupportedException($"Unknown cipher suite {name}.");
            }

            suites.Add(suite);
        }

        return new IngressTls(certificate, versions & TlsVersions.Available, suites.Count == 0 ? null : PolicyOf(suites));
    }

    /// <param name="own">The gateway's mesh certificate.</param>
    /// <param name="host">The requested host's certificate; null if it has none.</param>
    public SslServerAuthenticationOptions Options(SslStreamCertificateContext own, SslStreamCertificateContext? host, bool isHttp) => new()
    {
        ServerCertificateContext = host ?? Certificate?.Current ?? own,
        EnabledSslProtocols = Versions,
        CipherSuitesPolicy = Ciphers,
        ApplicationProtocols = isHttp ? Http : null,
        AllowRenegotiation = false,
        CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
    };

    private static CipherSuitesPolicy PolicyOf(List<TlsCipherSuite> suites)
    {
        if (!Platform.IsUnix)
        {
            throw new NotSupportedException("CipherSuites is not supported on Windows, where the system's policy selects them.");
        }

        // As in Consul, TLS 1.3 cipher suites are not configurable.
        return new CipherSuitesPolicy(Platform.HasTls13 ? suites.Concat(OfTls13) : suites);
    }
}
