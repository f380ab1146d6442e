using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Threading.Channels;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Settings.Tests.Harness;
using Konsul.Mesh.Settings.Tests.Vocabulary;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Settings.Tests.Edge;

/// <summary>
/// The base of tests in which web is a Gateway with the listener l and the route r. The service plain has no sidecar, and api has one.
/// </summary>
public abstract class EdgeMesh(Apps apps) : IClassFixture<Apps>, IAsyncLifetime
{
    private protected const string ToPlain = "Splits: [{Service: plain, Weight: 100}]";
    private protected const string ToApi = "Splits: [{Service: api, Weight: 100}]";

    /// <summary>In a rule's Route. The fast path has no idle timeout per route.</summary>
    private protected const string OnGeneralPath = "Destination.IdleTimeout: 1h";

    private protected const string Parent = "Parent: {Service: web, Datacenter: dc1}";

    private readonly Channel<Received> _received = Channel.CreateUnbounded<Received>();
    private FakeApp _plain = null!;

    private protected Apps Apps => apps;

    private protected TestMesh Mesh { get; private set; } = null!;

    /// <summary>What plain does after it has read the request.</summary>
    private protected RequestDelegate Respond { get; set; } = context => context.Response.WriteAsync("plain");

    /// <summary>The field of a route that says where plain is.</summary>
    private protected string Plain => $"Backends: [{{Service: plain, Addresses: ['127.0.0.1:{PlainPort}']}}]";

    private protected int PlainPort => _plain.Port;

    private protected bool WasPlainCalled => _received.Reader.Count > 0;

    public async ValueTask InitializeAsync() => _plain = await FakeApp.StartAsync(async context =>
    {
        using var body = new StreamReader(context.Request.Body);
        var headers = context.Request.Headers.ToDictionary(StringComparer.OrdinalIgnoreCase);
        var target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        _received.Writer.TryWrite(new Received(target, headers, await body.ReadToEndAsync()));
        await Respond(context);
    });

    public async ValueTask DisposeAsync()
    {
        // A test that is skipped has started no mesh.
        if (Mesh is not null)
        {
            await Mesh.DisposeAsync();
        }

        await _plain.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    private protected static string Route(string fields, string name = "r", string listener = "l") =>
        $"attached-route {name} {Parent}, Listeners: [{listener}], {fields};";

    /// <param name="entries">Merged into the entries g, which has the listener, and r.</param>
    private protected async Task StartAsync(string entries, ProxyEngineOptions? options = null, Func<Row, Row>? change = null)
    {
        var row = new Row($"attached-listeners g {Parent}, Listeners: [{{Name: l, Port: $port}}]; {entries.TrimEnd(';')}");
        Mesh = new TestMesh(apps, change?.Invoke(row) ?? row, Cell.Http1 | Cell.Ingress);
        Mesh.Write(Mesh.Entries());
        Mesh.RegisterAll();
        await Mesh.StartCallerAsync((options ?? new()) with { InstanceId = "web", EventLoops = 1 });
        await Mesh.PushAsync();
    }

    private protected Task<Received> NextAtPlainAsync() => _received.Reader.ReadAsync().AsTask().WaitAsync(Eventually.DefaultTimeout);

    private protected HttpClient Client() => new(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false, UseCookies = false })
    {
        BaseAddress = new($"http://127.0.0.1:{Mesh.Port("port")}"),
        DefaultRequestHeaders = { Host = "shop.test" },
    };

    /// <param name="headers">Each as NAME: VALUE.</param>
    private protected async Task<HttpResponseMessage> SendAsync(
        string target = "/", HttpContent? body = null, bool isHttp2 = false, params string[] headers)
    {
        using var client = Client();
        var asWritten = new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true };
        var uri = new Uri($"http://127.0.0.1:{Mesh.Port("port")}{target}", asWritten);
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, uri)
        {
            Content = body,
            Version = isHttp2 ? HttpVersion.Version20 : HttpVersion.Version11,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        foreach (var header in headers.Select(line => line.Split(": ", 2)))
            request.Headers.TryAddWithoutValidation(header[0], header[1]);
        return await client.SendAsync(request);
    }

    private protected async Task<int> StatusAsync(string target = "/", params string[] headers)
    {
        using var response = await SendAsync(target, headers: headers);
        return (int)response.StatusCode;
    }

    private protected async Task<Stream> ConnectAsync()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(IPAddress.Loopback, Mesh.Port("port"));
        return new NetworkStream(socket, ownsSocket: true);
    }

    /// <summary>It accepts any certificate of the server.</summary>
    private protected static async Task<SslStream> SecureAsync(Stream stream, string serverName, X509Certificate2? certificate = null)
    {
        var tls = new SslStream(stream);
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = serverName,
            AllowTlsResume = false,
            LocalCertificateSelectionCallback = certificate is null ? null : (_, _, _, _, _) => certificate,
            RemoteCertificateValidationCallback = (_, presented, _, _) => presented is not null,
        });
        return tls;
    }

    /// <param name="connect">Opens the connection for one request.</param>
    /// <param name="headers">Whole lines.</param>
    /// <returns>The status, or 0 if the connection fails or ends without a response.</returns>
    private protected static async Task<int> StatusOnAsync(Func<Task<Stream>> connect, string host = "shop.test", string headers = "")
    {
        try
        {
            await using var stream = await connect();
            await stream.WriteAsync(Encoding.ASCII.GetBytes($"GET / HTTP/1.1\r\nHost: {host}\r\n{headers}\r\n"));
            using var reader = new StreamReader(stream);
            var line = await reader.ReadLineAsync().WaitAsync(Eventually.DefaultTimeout);
            return line is null ? 0 : int.Parse(line.Split(' ')[1]);
        }
        catch (Exception e) when (e is IOException or SocketException or AuthenticationException)
        {
            return 0;
        }
    }

    private protected Task<int> StatusOverTlsAsync(
        string serverName, string? host = null, X509Certificate2? certificate = null, string headers = "") =>
        StatusOnAsync(async () => await SecureAsync(await ConnectAsync(), serverName, certificate), host ?? serverName, headers);

    private protected Task MetricReachesAsync(string line) =>
        Eventually.HoldsAsync(line, async () => (await Mesh.MetricsAsync("web")).Contains(line, StringComparison.Ordinal));

    private protected sealed record Received(string Target, Dictionary<string, StringValues> Headers, string Body);
}
