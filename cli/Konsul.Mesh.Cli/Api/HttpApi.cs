using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Konsul.Mesh.ApiClient;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Cli.Api;

/// <summary>Sends requests to a server, and maps failures to exit codes and messages.</summary>
internal sealed class HttpApi : IDisposable
{
    private const int MaxResponseBytes = 64 << 20;

    private readonly HttpClient _http;
    private readonly Uri _first;
    private readonly Settings _settings;
    private readonly CliEnvironment _environment;
    private readonly SavedLoginSender _savedLogin;

    /// <summary>Null: the server's own.</summary>
    private string? _datacenter;
    private bool _isGlobal;
    private bool _hasWritten;
    private bool _wasFiltered;

    public HttpApi(IReadOnlyList<Uri> addresses, Settings settings, CliEnvironment environment)
    {
        _first = addresses[0];
        _settings = settings;
        _environment = environment;
        _savedLogin = new SavedLoginSender(addresses, environment, IdentifyAsync);
        _datacenter = settings.Datacenter;
        var transport = environment.Transport ?? new SocketsHttpHandler
        {
            UseProxy = false,
            AllowAutoRedirect = false,
            SslOptions = settings.Tls.Options(),
            ConnectCallback = HappyEyeballs.ConnectAsync,
        };
        var handler = new UserAgentHandler(transport);
        _http = new HttpClient(addresses.Count > 1 ? new FailoverHandler(addresses, handler, environment.Time) : handler)
        {
            Timeout = System.Threading.Timeout.InfiniteTimeSpan,
            MaxResponseContentBufferSize = MaxResponseBytes,
        };
    }

    /// <summary>The node that IDs in the agent API refer to; null for any.</summary>
    public string? Node { get; set; }

    /// <summary>Whether requests that are given no token use the one that <c>konsulctl login</c> saved.</summary>
    public bool UsesSavedToken { get; init; } = true;

    /// <summary>Whether all requests so far were reads, and ACLs have left something out of a response.</summary>
    public bool HasOnlyReadAPart => _wasFiltered && !_hasWritten;

    /// <summary>Whether the last write got a 404 that is not about an object, so that nothing was written.</summary>
    public bool LastWriteHadNoRoute { get; private set; }

    /// <summary>Sends later requests to the primary datacenter.</summary>
    public async Task UsePrimaryAsync(CancellationToken cancellation)
    {
        var self = await GetAsync("/v1/agent/self", cancellation);
        (_datacenter, _isGlobal) = (self.Object()["Config"].Text("PrimaryDatacenter"), true);
    }

    /// <summary>Sends later requests to this datacenter.</summary>
    public void Use(string option, string datacenter) => _datacenter = _datacenter is null || _datacenter == datacenter
        ? datacenter
        : throw new CliException(CliExit.Usage, $"{option} {datacenter} contradicts --datacenter {_datacenter}");

    public Task<ApiResponse> GetAsync(string pathAndQuery, CancellationToken cancellation) =>
        SendAsync(HttpMethod.Get, pathAndQuery, null, cancellation);

    /// <summary>Has an empty body, because the runtime repeats a request without one when the connection closes.</summary>
    public Task<ApiResponse> DeleteAsync(string pathAndQuery, CancellationToken cancellation) =>
        SendAsync(HttpMethod.Delete, pathAndQuery, new ByteArrayContent([]), cancellation);

    public Task<ApiResponse> PutAsync(string pathAndQuery, CancellationToken cancellation) => PutAsync(pathAndQuery, Array.Empty<byte>(), cancellation);

    public Task<ApiResponse> PutAsync(string pathAndQuery, byte[] body, CancellationToken cancellation) =>
        SendAsync(HttpMethod.Put, pathAndQuery, new ByteArrayContent(body), cancellation);

    public Task<ApiResponse> PutAsync(string pathAndQuery, JsonObject body, CancellationToken cancellation) =>
        SendAsync(HttpMethod.Put, pathAndQuery, ApiCall.Json(body), cancellation);

    public Task<ApiResponse> PostAsync(string pathAndQuery, byte[] body, CancellationToken cancellation) =>
        SendAsync(HttpMethod.Post, pathAndQuery, new ByteArrayContent(body), cancellation);

    public Task<ApiResponse> PostAsync(string pathAndQuery, CancellationToken cancellation) =>
        SendAsync(HttpMethod.Post, pathAndQuery, new ByteArrayContent([]), cancellation);

    /// <summary>Streams a successful response's body to <paramref name="destination"/>. The returned response has no body.</summary>
    /// <exception cref="IOException">The destination cannot be written.</exception>
    public Task<ApiResponse> DownloadAsync(string pathAndQuery, Stream destination, Action progress, CancellationToken cancellation) => SendAsync(
        HttpMethod.Get, pathAndQuery, null, cancellation,
        (server, _, body) => StreamCopy.RunAsync(
            body, destination, _ => Unreachable(server, "the response was truncated"), progress, cancellation));

    /// <summary>Passes a successful response's head and body to <paramref name="read"/>. The returned response has no body.</summary>
    public Task<ApiResponse> ReadAsync(string pathAndQuery, Func<ApiResponse, Stream, Task> read, CancellationToken cancellation) =>
        SendAsync(HttpMethod.Get, pathAndQuery, null, cancellation, async (server, head, body) =>
        {
            try
            {
                await read(head, body);
            }
            catch (IOException e) when (e is HttpIOException || e.InnerException is SocketException)
            {
                throw Unreachable(server, "the response was truncated");
            }
        });

    /// <summary>Streams a file after the server's 100 Continue.</summary>
    public Task<ApiResponse> UploadAsync(string pathAndQuery, FileStream file, Action progress, CancellationToken cancellation) =>
        SendAsync(HttpMethod.Put, pathAndQuery, new FileContent(file, progress), cancellation);

    public void Dispose() => _http.Dispose();

    private async Task IdentifyAsync(SavedLogin login, CancellationToken cancellation)
    {
        using var issuer = new HttpApi(login.Addresses, login.Applied(_settings), _environment);
        await issuer.GetAsync("/v1/acl/token/self", cancellation);
    }

    private Task<ApiResponse> SendAsync(
        HttpMethod method, string pathAndQuery, HttpContent? content, CancellationToken cancellation,
        Func<Uri, ApiResponse, Stream, Task>? download = null)
    {
        Task<ApiResponse> SendWith(string? token) => SendAsync(method, pathAndQuery, token, content, download, cancellation);
        return _settings.Token is null && UsesSavedToken
            ? _savedLogin.SendAsync(_datacenter, isRepeatable: method == HttpMethod.Get, SendWith, cancellation)
            : SendWith(_settings.Token);
    }

    private async Task<ApiResponse> SendAsync(
        HttpMethod method, string pathAndQuery, string? token, HttpContent? content, Func<Uri, ApiResponse, Stream, Task>? download,
        CancellationToken cancellation)
    {
        if (_settings.Namespace == "*" && method != HttpMethod.Get)
        {
            throw new CliException(CliExit.Usage, "the namespace \"*\" can only be used to list");
        }

        if (_datacenter is { } datacenter)
        {
            pathAndQuery = ApiCall.WithQuery(pathAndQuery, $"dc={Uri.EscapeDataString(datacenter)}{(_isGlobal ? "&global" : "")}");
        }

        var uri = ApiCall.ExactUri(_first.GetLeftPart(UriPartial.Authority) + pathAndQuery);
        using var request = ApiCall.Request(method, token, content, uri);
        if (_settings.Namespace is { } ns)
        {
            request.Headers.Add("X-Consul-Namespace", ns);
        }

        if (Node is not null)
        {
            request.Headers.Add(RegistrationVersion.NodeHeader, Node);
        }

        // The handler takes the name for SNI and for certificate verification from the Host header.
        if (_settings.Tls.ServerName is { } name && _first.Scheme == Uri.UriSchemeHttps)
        {
            request.Headers.Host = string.Create(CultureInfo.InvariantCulture, $"{name}:{_first.Port}");
        }

        // Get any rejection before the upload, during which the server may close the connection.
        request.Headers.ExpectContinue = content is FileContent;
        try
        {
            using var response = await _http.SendAsync(
                request, download is null ? HttpCompletionOption.ResponseContentRead : HttpCompletionOption.ResponseHeadersRead, cancellation);
            if (download is not null && response.IsSuccessStatusCode)
            {
                ShowIfVerbose(request, response, "streamed body");
                var head = new ApiResponse(response, []);
                await download(request.RequestUri!, head, await response.Content.ReadAsStreamAsync(cancellation));
                return head;
            }

            await response.Content.LoadIntoBufferAsync(MaxResponseBytes, cancellation);
            var body = await response.Content.ReadAsByteArrayAsync(cancellation);
            ShowIfVerbose(request, response, string.Create(CultureInfo.InvariantCulture, $"{body.Length} bytes"));
            foreach (var warning in response.Headers.TryGetValues("X-Konsul-Warning", out var warnings) ? warnings : [])
            {
                Renderer.WriteError(_environment.Error, $"konsulctl: warning: {Line(warning)}\n");
            }

            var result = new ApiResponse(response, body);
            _wasFiltered |= result.IsFiltered;
            if (method != HttpMethod.Get)
            {
                _hasWritten = true;
                LastWriteHadNoRoute = result.HasNoRoute;
            }

            return EnsureSuccess(result);
        }
        catch (OperationCanceledException e)
        {
            throw new RequestCanceledException(request.RequestUri!, e);
        }
        catch (HttpRequestException e) when (e.InnerException is SocketException socket)
        {
            throw Unreachable(
                request.RequestUri!, socket.SocketErrorCode == SocketError.ConnectionRefused ? "connection refused" : socket.Message);
        }
        catch (HttpRequestException e) when (_first.Scheme == Uri.UriSchemeHttp
            && e.HttpRequestError is HttpRequestError.ResponseEnded or HttpRequestError.InvalidResponse
            && request.RequestUri!.Port is 8501 or 8503)
        {
            throw Unreachable(request.RequestUri!, "the port speaks TLS; use https:// or the HTTP port (8500 by default)");
        }
        catch (HttpRequestException e) when (e.HttpRequestError != HttpRequestError.ConfigurationLimitExceeded)
        {
            throw Unreachable(request.RequestUri!, e.GetBaseException().Message);
        }
        catch (HttpRequestException)
        {
            throw new CliException(
                CliExit.Failed, string.Create(CultureInfo.InvariantCulture, $"the response is larger than {MaxResponseBytes >> 20} MiB"));
        }
    }

    private void ShowIfVerbose(HttpRequestMessage request, HttpResponseMessage response, string body)
    {
        if (_settings.Verbose)
        {
            Renderer.WriteError(_environment.Error, $"{request.Method} {request.RequestUri} -> {(int)response.StatusCode}, {body}\n");
        }
    }

    private static CliException Unreachable(Uri server, string why) =>
        new(CliExit.Unreachable, $"cannot reach {server.GetLeftPart(UriPartial.Authority)}: {why.TrimEnd('.')}");

    private static ApiResponse EnsureSuccess(ApiResponse response)
    {
        var status = (int)response.Status;
        if (response.Status is HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized)
        {
            var message = response.Text.Length > 0 ? Line(response.Text) : "permission denied";
            throw new CliException(CliExit.PermissionDenied, message) { Error = response.Error };
        }

        if (!response.IsSuccess && response.IsFound)
        {
            throw new CliException(
                CliExit.Failed,
                response.Text.Length > 0
                    ? Line(response.Text)
                    : string.Create(CultureInfo.InvariantCulture, $"the server responded with status {status}"))
            {
                Status = status,
                Error = response.Error,
            };
        }

        return response;
    }

    private static string Line(string text) =>
        string.Concat(text.ReplaceLineEndings(" ").Where(c => !char.IsControl(c)).Take(500));
}
