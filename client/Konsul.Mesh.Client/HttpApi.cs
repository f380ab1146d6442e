using System.Net;
using System.Text;
using Konsul.Mesh.ApiClient;
using Konsul.Mesh.Net;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Client;

/// <summary>Sends single requests with the client's token and scope, and turns failures into <see cref="KonsulException"/>.</summary>
internal sealed class HttpApi : IDisposable
{
    public const string LogCategory = "Konsul.Mesh.Client";

    private readonly ClientSettings _settings;
    private readonly TimeSpan _timeout;
    private readonly HttpClient _http;
    private volatile bool _isDisposed;

    public HttpApi(KonsulClientOptions options)
    {
        _settings = new ClientSettings(options);
        _timeout = options.Timeout;
        Time = options.TimeProvider;
        Logger = options.LoggerFactory?.CreateLogger(LogCategory);
        HttpMessageHandler handler = new UserAgentHandler(options.HttpHandler ?? new SocketsHttpHandler
        {
            AllowAutoRedirect = false, // a redirect would take the token along
            UseProxy = !_settings.Addresses.Any(address => address.IsLoopback),
            PooledConnectionLifetime = TimeSpan.FromMinutes(5),
            SslOptions = { CertificateChainPolicy = ChainPolicies.Trusting(roots: null) },
        });
        if (_settings.Addresses.Count > 1)
            handler = new FailoverHandler(_settings.Addresses, handler, Time);
        _http = new HttpClient(handler, disposeHandler: options.HttpHandler is null) { Timeout = Timeout.InfiniteTimeSpan };
    }

    public TimeProvider Time { get; }

    public bool HasToken => _settings.Token.Length > 0;

    public ILogger? Logger { get; }

    public ILogger Log => Logger ?? NullLogger.Instance;

    public Task<ApiResponse> GetAsync(ApiRequest request, CancellationToken cancellation) =>
        SendAsync(HttpMethod.Get, request, null, _timeout, cancellation);

    /// <summary>A blocking query. The server adds up to a sixteenth to the wait.</summary>
    public Task<ApiResponse> WaitAsync(ApiRequest request, ulong index, TimeSpan wait, CancellationToken cancellation) => SendAsync(
        HttpMethod.Get, request.With($"index={index}&wait={(long)wait.TotalSeconds}s"), null, _timeout + (wait * 17 / 16), cancellation);

    public Task<ApiResponse> PutAsync(ApiRequest request, string body, CancellationToken cancellation) =>
        SendAsync(HttpMethod.Put, request, body, _timeout, cancellation);

    public void Dispose()
    {
        _isDisposed = true;
        _http.Dispose();
    }

    private async Task<ApiResponse> SendAsync(
        HttpMethod method, ApiRequest request, string? body, TimeSpan limit, CancellationToken cancellation)
    {
        using var message = new HttpRequestMessage(method, UriOf(request));
        if (body is not null)
            message.Content = new ByteArrayContent(Encoding.UTF8.GetBytes(body));
        if (HasToken)
            message.Headers.Add("X-Consul-Token", _settings.Token);
        using var deadline = new Deadline(limit, Time, cancellation);
        try
        {
            using var response = await _http.SendAsync(message, deadline.Token).ConfigureAwait(false);
            var content = await response.Content.ReadAsByteArrayAsync(deadline.Token).ConfigureAwait(false);
            return response.IsSuccessStatusCode || response.StatusCode == HttpStatusCode.NotFound
                ? new ApiResponse(request, response, content)
                : throw Refusal($"{method} {request.Path}", response.StatusCode, content);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException or ObjectDisposedException)
        {
            cancellation.ThrowIfCancellationRequested();
            ObjectDisposedException.ThrowIf(_isDisposed, typeof(KonsulClient));
            var reason = deadline.HasExpired ? $"no response within {limit.TotalSeconds:0.###} s" : e.Message;
            var server = message.RequestUri!.GetLeftPart(UriPartial.Authority);
            throw new KonsulException($"Cannot reach Konsul at {server}/: {reason}", null, e);
        }
    }

    private Uri UriOf(ApiRequest request)
    {
        if ((request.Datacenter ?? _settings.Datacenter) is { } datacenter)
            request = request.With($"dc={datacenter}");
        if (_settings.Namespace is { } name)
            request = request.With($"ns={name}");
        return new Uri(_settings.Addresses[0], $"{request.Path}?{request.Query}");
    }

    private KonsulException Refusal(string request, HttpStatusCode status, byte[] body)
    {
        var reason = Encoding.UTF8.GetString(body, 0, Math.Min(body.Length, 500)).Trim();
        var hint = status != HttpStatusCode.Forbidden ? ""
            : !HasToken ? " (no ACL token was sent; set KONSUL_TOKEN or KonsulClientOptions.Token)"
            : " (check the ACL token and its policies)";
        return new KonsulException($"{request} failed with {(int)status}: {reason}{hint}", status);
    }
}
