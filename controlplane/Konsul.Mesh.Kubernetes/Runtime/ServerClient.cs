using System.Net.Http.Json;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Konsul.Mesh.ApiClient;
using Konsul.Mesh.Kubernetes.Configuration;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>
/// The servers' HTTP API. Paths start with /v1/ and must be escaped by the caller. An error response throws
/// <see cref="ServerException"/>; a connection failure or timeout throws <see cref="HttpRequestException"/>.
/// </summary>
internal sealed class ServerClient(HttpMessageHandler handler, Uri address, Func<string?> token, TimeProvider time) : IDisposable
{
    private const int WaitSeconds = 30;
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(15);
    private readonly HttpClient _http = new(new UserAgentHandler(handler)) { Timeout = Timeout.InfiniteTimeSpan };
    private int _current;

    /// <summary>Requests go to one address until it fails, and then to the next.</summary>
    public IReadOnlyList<Uri> Addresses { get; init; } = [address];

    /// <summary>The name in the servers' certificate; null for the address's host.</summary>
    public string? ServerName { get; init; }

    public static ServerClient Create(ControllerSettings settings, TimeProvider time)
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            AllowAutoRedirect = false,
            ConnectCallback = HappyEyeballs.ConnectShuffledAsync,
            ConnectTimeout = TimeSpan.FromSeconds(2),
            PooledConnectionLifetime = TimeSpan.FromMinutes(5),
        };
        X509Certificate2Collection? roots = null;
        if (settings.CaCertFile is { } file)
        {
            roots = [];
            roots.ImportPemFile(file);
        }

        handler.SslOptions.Trusting(roots);
        return new(handler, settings.Servers[0], () => settings.TokenFile is { } path ? File.ReadAllText(path).Trim() : null, time)
        {
            Addresses = settings.Servers,
            ServerName = settings.TlsServerName,
        };
    }

    /// <summary>Null for 404.</summary>
    public async Task<JsonNode?> GetAsync(string path, CancellationToken cancellationToken) =>
        (await SendAsync(HttpMethod.Get, path, null, RequestTimeout, cancellationToken)).Body;

    /// <summary>A blocking query: returns once the index passes <paramref name="index"/>, or after 30 s. 0 does not wait.</summary>
    public Task<(JsonNode? Body, ulong Index)> WatchAsync(string path, ulong index, CancellationToken cancellationToken) => SendAsync(
        HttpMethod.Get, ApiCall.WithQuery(path, $"index={index}&wait={WaitSeconds}s"), null,
        RequestTimeout + TimeSpan.FromSeconds(WaitSeconds), cancellationToken);

    public async Task<JsonNode?> PutAsync(string path, JsonNode body, CancellationToken cancellationToken) =>
        (await SendAsync(HttpMethod.Put, path, body, RequestTimeout, cancellationToken)).Body;

    public async Task<JsonNode?> PostAsync(string path, JsonNode body, CancellationToken cancellationToken) =>
        (await SendAsync(HttpMethod.Post, path, body, RequestTimeout, cancellationToken)).Body;

    /// <summary>Null for 404.</summary>
    public async Task<JsonNode?> DeleteAsync(string path, CancellationToken cancellationToken) =>
        (await SendAsync(HttpMethod.Delete, path, null, RequestTimeout, cancellationToken)).Body;

    public void Dispose() => _http.Dispose();

    private async Task<(JsonNode? Body, ulong Index)> SendAsync(
        HttpMethod method, string path, JsonNode? body, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var (current, isServed) = (Volatile.Read(ref _current), false);
        using var request = ApiCall.Request(method, token(), body is null ? null : JsonContent.Create(body), new(Addresses[current], path));
        request.Headers.Host = ServerName;
        try
        {
            var response = await ApiCall.SendAsync(limit => _http.SendAsync(request, limit), timeout, time, cancellationToken);
            isServed = (int)response.Status < 500;
            if (!response.IsFound && body is null)
                return (null, response.Index);
            if (!response.IsSuccess)
                throw new ServerException((int)response.Status, response.Text) { Error = response.Error };
            return (response.Body.Length == 0 ? null : JsonNode.Parse(response.Body), response.Index);
        }
        catch (TimeoutException e)
        {
            throw new HttpRequestException($"{method} {path.Split('?')[0]} timed out", e);
        }
        finally
        {
            if (!isServed)
                Interlocked.CompareExchange(ref _current, (current + 1) % Addresses.Count, current);
        }
    }
}
