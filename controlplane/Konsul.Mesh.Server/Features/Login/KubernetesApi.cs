using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>Sends the requests of Kubernetes logins over pooled connections.</summary>
/// <param name="variables">The process's environment, in which the kubelet names the API server.</param>
/// <param name="accountDirectory">Where the kubelet keeps the pod's token and the cluster's CA up to date.</param>
internal sealed class KubernetesApi(
    IReadOnlyDictionary<string, string> variables, string accountDirectory = "/var/run/secrets/kubernetes.io/serviceaccount") : IDisposable
{
    private const int MaxClients = 16;

    /// <summary>By CA certificates.</summary>
    private readonly ConcurrentDictionary<string, HttpClient> _clients = new(StringComparer.Ordinal);

    /// <summary>GET, or POST with a body.</summary>
    /// <returns>Null if a GET finds nothing.</returns>
    /// <exception cref="KubernetesApiException">There is no response, or it is an error.</exception>
    public async Task<JsonObject?> SendAsync(KubernetesConfig config, string path, JsonObject? body, CancellationToken cancellationToken)
    {
        try
        {
            var (host, roots, token) = config.InCluster ? ReadInCluster() : (config.Host, config.CaCertificate, config.ReviewerToken);
            using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, host.TrimEnd('/') + path);
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token.Trim());
            request.Content = body is null ? null : new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json");
            using var response = await ClientFor(roots).SendAsync(request, cancellationToken);
            if (body is null && response.StatusCode == HttpStatusCode.NotFound)
                return null;
            if (!response.IsSuccessStatusCode)
            {
                throw new KubernetesApiException(
                    $"the Kubernetes API server responded {(int)response.StatusCode} {response.StatusCode} to {request.Method} {path}");
            }

            var bytes = await response.Content.ReadAsByteArrayAsync(cancellationToken);
            return JsonNode.Parse(bytes) as JsonObject ?? throw new JsonException("The response is not a JSON object.");
        }
        catch (Exception e) when (e is HttpRequestException or JsonException or CryptographicException
            || (e is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            throw new KubernetesApiException("the request to the Kubernetes API server failed", e);
        }
    }

    public void Dispose()
    {
        foreach (var client in _clients.Values)
            client.Dispose();
    }

    private (string Host, string Roots, string Token) ReadInCluster()
    {
        var host = variables.GetValueOrDefault("KUBERNETES_SERVICE_HOST", "");
        if (host.Length == 0 || !ushort.TryParse(variables.GetValueOrDefault("KUBERNETES_SERVICE_PORT"), out var port))
            throw new KubernetesApiException("InCluster requires KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT on the server");
        try
        {
            return (
                new UriBuilder(Uri.UriSchemeHttps, host, port).ToString(),
                File.ReadAllText(Path.Combine(accountDirectory, "ca.crt")),
                File.ReadAllText(Path.Combine(accountDirectory, "token")));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new KubernetesApiException("the server cannot read its own service account token and CA certificate", e);
        }
    }

    private HttpClient ClientFor(string roots)
    {
        // Dropped clients may still be in use. Their connections close when idle.
        if (_clients.Count > MaxClients)
            _clients.Clear();
        return _clients.GetOrAdd(roots, static pem =>
        {
            var trusted = new X509Certificate2Collection();
            trusted.ImportPem(pem);
            var handler = new SocketsHttpHandler
            {
                AllowAutoRedirect = false,
                UseProxy = false,
                ConnectTimeout = TimeSpan.FromSeconds(5),
                MaxConnectionsPerServer = 32,
                PooledConnectionLifetime = TimeSpan.FromMinutes(5),
            };
            handler.SslOptions.Trusting(trusted.Count > 0 ? trusted : null);
            return new HttpClient(new UserAgentHandler(handler))
            {
                Timeout = TimeSpan.FromSeconds(10),
                MaxResponseContentBufferSize = 32 * 1024 * 1024,
            };
        });
    }
}
