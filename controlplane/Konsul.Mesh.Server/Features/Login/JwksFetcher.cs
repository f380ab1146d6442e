using System.Text;
using System.Text.Json;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Jwt;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>Downloads a JWKS, directly or through OpenID Connect Discovery 1.0.</summary>
internal static class JwksFetcher
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private const int MaxBytes = 1024 * 1024;

    /// <exception cref="IdentityProviderException">There is no response, or it is invalid.</exception>
    public static async Task<RemoteKeys> FetchAsync(JwksLocation location, TimeProvider time)
    {
        const string Failed = "the signing keys cannot be fetched";
        using var timeout = new CancellationTokenSource(Timeout, time);
        using var client = new HttpClient(new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseCookies = false,
            UseProxy = !new Uri(location.Url).IsLoopback,
            SslOptions = { CertificateChainPolicy = TrustedRoots.Parse(location.CaCertificate) },
        });
        client.MaxResponseContentBufferSize = MaxBytes;
        try
        {
            var (keys, issuer) = location.IsDiscovery
                ? await DiscoverAsync(client, location.Url.TrimEnd('/'), timeout.Token)
                : (new Uri(location.Url), "");
            return new RemoteKeys(JwtKeySet.Parse(await GetAsync(client, keys, timeout.Token)), issuer);
        }
        catch (OperationCanceledException)
        {
            throw new IdentityProviderException(Failed, new TimeoutException($"no response within {DurationText.Format(Timeout)}"));
        }
        catch (Exception e) when (e is HttpRequestException or FormatException or InvalidOperationException)
        {
            throw new IdentityProviderException(Failed, e);
        }
    }

    private static async Task<(Uri Keys, string Issuer)> DiscoverAsync(HttpClient client, string expected, CancellationToken cancellation)
    {
        var url = new Uri(expected + JwksLocation.DiscoveryPath);
        JsonElement document;
        try
        {
            document = JsonElement.Parse(await GetAsync(client, url, cancellation));
        }
        catch (JsonException)
        {
            throw new FormatException($"{url} is not JSON");
        }

        string Text(string name) =>
            document.ValueKind == JsonValueKind.Object && document.TryGetProperty(name, out var value) ? value.ToString() : "";

        // Section 4.3: a document may speak only for the issuer from which it was fetched.
        var issuer = Text("issuer");
        if (issuer.TrimEnd('/') != expected)
            throw new FormatException($"the discovery document is for the issuer \"{JsonValues.Shown(issuer)}\", not \"{expected}\"");
        return JwksLocation.Secure(Text("jwks_uri")) is { } keys && (keys.Scheme == Uri.UriSchemeHttps || keys.Scheme == url.Scheme)
            ? (keys, issuer)
            : throw new FormatException("the discovery document has no https URL in jwks_uri");
    }

    private static async Task<string> GetAsync(HttpClient client, Uri url, CancellationToken cancellation)
    {
        using var response = await client.GetAsync(url, cancellation);
        return response.IsSuccessStatusCode
            ? Encoding.UTF8.GetString(await response.Content.ReadAsByteArrayAsync(cancellation)).TrimStart('\uFEFF')
            : throw new HttpRequestException($"{url} responded {(int)response.StatusCode} {response.StatusCode}");
    }
}
