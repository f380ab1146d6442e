using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Proxy.Core.Jwt;

/// <summary>Downloads a remote JWKS.</summary>
internal static class JwksFetcher
{
    private const int MaxBytes = 1024 * 1024;
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromMilliseconds(500);

    public static async Task<string> FetchAsync(RemoteKeySet remote, TimeProvider time, CancellationToken stop)
    {
        var limit = remote.RequestTimeoutMs > 0 ? TimeSpan.FromMilliseconds(remote.RequestTimeoutMs) : DefaultTimeout;
        using var timeout = new CancellationTokenSource(limit, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stop);
        using var handler = new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseCookies = false,
            SslOptions = Trust(remote.JwksCluster?.TlsCertificates),
        };
        using var client = new HttpClient(handler) { MaxResponseContentBufferSize = MaxBytes };
        try
        {
            return await client.GetStringAsync(new Uri(remote.Uri), linked.Token);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            throw new TimeoutException($"no response within {limit.TotalMilliseconds} ms");
        }
    }

    /// <summary>The system's roots, or only the configured ones.</summary>
    private static SslClientAuthenticationOptions Trust(JwksTlsCertificates? configured)
    {
        if (configured is null)
            return new SslClientAuthenticationOptions();

        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPem(configured.TrustedCa switch
        {
            { InlineString.Length: > 0 } ca => ca.InlineString,
            { InlineBytes.Length: > 0 } ca => Encoding.UTF8.GetString(Convert.FromBase64String(ca.InlineBytes)),
            { Filename.Length: > 0 } ca => File.ReadAllText(ca.Filename),
            _ => throw new NotSupportedException("TLSCertificates must set TrustedCA.InlineString, InlineBytes or Filename"),
        });
        return new SslClientAuthenticationOptions { CertificateChainPolicy = policy };
    }
}
