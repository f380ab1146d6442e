using System.Net.Http.Headers;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Server.Errors;
using Konsul.Mesh.Server.Json;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>Asks a Kubernetes API server whose service account a token is (TokenReview), by the <c>Config</c> of an auth method of type <c>kubernetes</c>.</summary>
internal sealed class KubernetesReview
{
    private const string Prefix = "system:serviceaccount:";
    private const string Path = "/apis/authentication.k8s.io/v1/tokenreviews";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private string Host { get; set; } = "";

    /// <summary>PEM; empty for the system's roots.</summary>
    private string CaCertificate { get; set; } = "";

    /// <summary>Of an account that may make token reviews.</summary>
    private string OwnToken { get; set; } = "";

    private static JsonShape<KubernetesReview> Shape { get; } = new JsonShape<KubernetesReview>(() => new KubernetesReview())
        .Add("Host", static (ref r, d, p) => d.Host = JsonValues.String(ref r, p))
        .Add("CACert", static (ref r, d, p) => d.CaCertificate = JsonValues.String(ref r, p))
        .Add("ServiceAccountJWT", static (ref r, d, p) => d.OwnToken = JsonValues.String(ref r, p));

    /// <summary>What rules can ask for, with something in every place.</summary>
    /// <exception cref="FormatException">What is wrong with the configuration.</exception>
    public static JsonObject Sample(string json)
    {
        _ = Parse(json);
        return Identity("x", "x", "x");
    }

    /// <exception cref="FormatException">What is wrong with it.</exception>
    public static KubernetesReview Parse(string json)
    {
        try
        {
            var review = Shape.Decode(Encoding.UTF8.GetBytes(json));
            if (!Uri.TryCreate(review.Host, UriKind.Absolute, out var host) || (host.Scheme != Uri.UriSchemeHttps && !host.IsLoopback))
                throw new FormatException("Host must be the https URL of the Kubernetes API server");
            if (review.OwnToken.Length == 0)
                throw new FormatException("ServiceAccountJWT is missing");
            _ = review.Roots();
            return review;
        }
        catch (Exception e) when (e is DecodeException or CryptographicException)
        {
            throw new FormatException(e.Message, e);
        }
    }

    /// <returns><c>{"serviceaccount":{"namespace":...,"name":...,"uid":...}}</c></returns>
    /// <exception cref="LoginRefusedException">It is no service account's token, or the API server does not answer.</exception>
    public async Task<JsonObject> VerifyAsync(string token, CancellationToken cancellationToken)
    {
        using var client = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false, SslOptions = Tls() })
        {
            Timeout = Timeout,
            MaxResponseContentBufferSize = 1024 * 1024,
        };
        var question = new JsonObject { ["apiVersion"] = "authentication.k8s.io/v1", ["kind"] = "TokenReview", ["spec"] = new JsonObject { ["token"] = token } };
        using var request = new HttpRequestMessage(HttpMethod.Post, Host.TrimEnd('/') + Path) { Content = new StringContent(question.ToJsonString(), Encoding.UTF8, "application/json") };
        request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", OwnToken);
        try
        {
            using var response = await client.SendAsync(request, cancellationToken).ConfigureAwait(false);
            response.EnsureSuccessStatusCode();
            using var answer = JsonDocument.Parse(await response.Content.ReadAsByteArrayAsync(cancellationToken).ConfigureAwait(false));
            return Account(answer.RootElement.GetProperty("status"));
        }
        catch (Exception e) when (e is HttpRequestException or JsonException or KeyNotFoundException or InvalidOperationException
            || (e is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            throw new LoginRefusedException("the TokenReview request to the Kubernetes API server failed", e);
        }
    }

    private static JsonObject Account(JsonElement status)
    {
        if (!status.TryGetProperty("authenticated", out var authenticated) || authenticated.ValueKind != JsonValueKind.True)
            throw new LoginRefusedException("the Kubernetes API server did not authenticate the bearer token");
        var user = status.GetProperty("user");
        var name = user.GetProperty("username").GetString() ?? "";
        return name.StartsWith(Prefix, StringComparison.Ordinal) && name[Prefix.Length..].Split(':') is [var ns, var account]
            ? Identity(ns, account, user.TryGetProperty("uid", out var uid) ? uid.GetString() ?? "" : "")
            : throw new LoginRefusedException("the bearer token is not a service account token");
    }

    private static JsonObject Identity(string ns, string name, string uid) =>
        new() { ["serviceaccount"] = new JsonObject { ["namespace"] = ns, ["name"] = name, ["uid"] = uid } };

    private SslClientAuthenticationOptions Tls()
    {
        var options = new SslClientAuthenticationOptions();
        if (Roots() is { Count: > 0 } roots)
        {
            var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
            policy.CustomTrustStore.AddRange(roots);
            options.CertificateChainPolicy = policy;
        }

        return options;
    }

    private X509Certificate2Collection Roots()
    {
        var roots = new X509Certificate2Collection();
        if (CaCertificate.Length > 0)
            roots.ImportFromPem(CaCertificate);
        return roots;
    }
}
