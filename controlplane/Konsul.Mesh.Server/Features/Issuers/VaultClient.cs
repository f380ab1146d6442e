using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Configuration;

namespace Konsul.Mesh.Server.Features.Issuers;

/// <summary>
/// Calls Vault's HTTP API. It lasts for one check, so each check reads the TLS files again. Errors are <see cref="IssuerException"/>s.
/// </summary>
internal sealed class VaultClient(VaultSettings settings) : IDisposable
{
    private const int MaxResponseBytes = 1024 * 1024;
    private const int MaxErrorLength = 300;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly HttpClient _http = new(new UserAgentHandler(new SocketsHttpHandler
    {
        // A standby that does not forward requests redirects them to the active node.
        MaxAutomaticRedirections = 1,
        UseCookies = false,
        SslOptions = TlsOptions(settings),
    }))
    { Timeout = Timeout, MaxResponseContentBufferSize = MaxResponseBytes };

    /// <summary>Sent with every request; empty for none.</summary>
    public string Token { get; set; } = "";

    /// <summary>Sends a GET, or with a body a POST, and returns the response's body.</summary>
    /// <param name="path">The segments after /v1/.</param>
    /// <param name="vaultNamespace">Empty for the root namespace.</param>
    public async Task<string> SendAsync(IEnumerable<string> path, string vaultNamespace, JsonObject? body, CancellationToken cancellation)
    {
        var target = string.Join('/', path.Select(Uri.EscapeDataString));
        using var request = new HttpRequestMessage(
            body is null ? HttpMethod.Get : HttpMethod.Post, $"{settings.Address.TrimEnd('/')}/v1/{target}");
        request.Content = body is null ? null : new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json");

        // The handler takes the TLS server name from this header.
        if (settings.TlsServerName.Length > 0)
            request.Headers.Host = settings.TlsServerName;

        // Vault Agent and Vault Proxy can be set to require this header.
        request.Headers.Add("X-Vault-Request", "true");
        if (Token.Length > 0)
            request.Headers.Add("X-Vault-Token", Token);
        if (vaultNamespace.Length > 0)
            request.Headers.Add("X-Vault-Namespace", vaultNamespace);
        try
        {
            using var response = await _http.SendAsync(request, cancellation);
            var text = Encoding.UTF8.GetString(await response.Content.ReadAsByteArrayAsync(cancellation));
            return response.IsSuccessStatusCode ? text : throw Refused(target, response.StatusCode, text);
        }
        catch (HttpRequestException e)
        {
            throw new IssuerException($"cannot reach Vault: {e.GetBaseException().Message.TrimEnd('.')}");
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new IssuerException($"Vault did not respond to {target} within {Timeout.TotalSeconds}s");
        }
    }

    /// <summary>A member of a response, such as <c>data</c> and <c>certificate</c>; null if there is none.</summary>
    public static JsonNode? Find(string json, params ReadOnlySpan<string> names)
    {
        try
        {
            var node = JsonNode.Parse(json);
            foreach (var name in names)
                node = (node as JsonObject)?[name];
            return node;
        }
        catch (Exception e) when (e is JsonException or ArgumentException)
        {
            return null;
        }
    }

    public void Dispose() => _http.Dispose();

    /// <summary>Quotes only Vault's list of errors, so that the response of another kind of server is not disclosed.</summary>
    private static IssuerException Refused(string target, HttpStatusCode status, string body)
    {
        var errors = string.Join("; ", Find(body, "errors") as JsonArray ?? []);
        var oneLine = string.Join(' ', errors.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
        var detail = oneLine.Length > 0 ? $": {DisplayText.Of(oneLine, MaxErrorLength)}" : "";
        return new IssuerException($"Vault responded to {target} with {(int)status}{detail}") { Status = status };
    }

    private static SslClientAuthenticationOptions TlsOptions(VaultSettings settings)
    {
        var options = new SslClientAuthenticationOptions();
        try
        {
            options.Trusting(settings.CaPath.Length > 0 ? ReadRoots(settings.CaPath) : null);
            if (settings.CertFile.Length > 0)
                options.ClientCertificateContext = ClientCertificate(settings);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new IssuerException($"cannot load the TLS files for Vault: {e.Message.TrimEnd('.')}");
        }

        return settings.TlsSkipVerify ? options.SkippingVerification() : options;
    }

    private static X509Certificate2Collection ReadRoots(string path)
    {
        var roots = new X509Certificate2Collection();
        roots.ImportPem(LocalFiles.ReadCertificates(path));
        return roots.Count > 0 ? roots : throw new IssuerException($"{path} contains no certificate");
    }

    private static SslStreamCertificateContext ClientCertificate(VaultSettings settings)
    {
        var pem = LocalFiles.ReadText(settings.CertFile);
        var chain = new X509Certificate2Collection();
        chain.ImportPem(pem);
        return TlsCertificate.CreateContext(PemText.ReadCertificate(pem, LocalFiles.ReadText(settings.KeyFile)), chain);
    }
}
