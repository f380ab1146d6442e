using System.Net.Sockets;
using System.Net.WebSockets;
using System.Runtime.CompilerServices;
using System.Text;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Management;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Yarp;

/// <summary>A tunnel outlives the objects of its request, and is still logged, counted, authorized and drained as that request.</summary>
public sealed class OpenTunnelTests : IAsyncLifetime
{
    private static readonly ProxyEngineOptions Options = Sidecar.LongTimeouts with
    {
        UseKmux = true,
        FastestLane = Lane.Fast,
        EventLoops = 1,
        ReportTraffic = true,
    };

    private readonly CertFactory _certs = new();
    private readonly TemporaryFolder _folder = new();
    private readonly HttpMessageInvoker _invoker = new(
        new SocketsHttpHandler { UseProxy = false, SslOptions = { RemoteCertificateValidationCallback = (_, _, _, _) => true } });

    private Func<Task> _beforeAccept = () => Task.CompletedTask;
    private FakeApp _app = null!;
    private Sidecar _api = null!;
    private Sidecar _web = null!;
    private string _origin = "";

    public static TheoryData<string, Lane> Clients => new() { { "1.1", Lane.Fast }, { "2.0", Lane.Fast }, { "2.0", Lane.Pipeline } };

    public async ValueTask InitializeAsync() => _app = await FakeApp.StartAsync(EchoAsync);

    public async ValueTask DisposeAsync()
    {
        _invoker.Dispose();
        await _web.DisposeAsync();
        await _api.DisposeAsync();
        await _app.DisposeAsync();
        _folder.Dispose();
        _certs.Dispose();
    }

    [Theory]
    [InlineData("1.1", true, false)]
    [InlineData("1.1", false, false)]
    [InlineData("1.1", true, true)]
    [InlineData("2.0", true, false)]
    [InlineData("2.0", true, true)]
    public async Task Tunnel_WhileItIsOpen_KeepsNoObjectOfItsRequestAlive(string version, bool usesKmux, bool isIngress)
    {
        await StartAsync(Options with { UseKmux = usesKmux }, isIngress);
        WeakReference[] objects = [];
        _beforeAccept = () => Task.FromResult(objects = [.. ObjectsOfTheRequestIn(_web), .. ObjectsOfTheRequestIn(_api)]);

        using var socket = await ConnectAsync(version);

        await Eventually.TrueAsync(AreCollected, () => string.Join(", ", objects.Select(o => o.Target?.GetType().Name)));
        await AssertEchoesAsync(socket);

        bool AreCollected()
        {
            GC.Collect();
            return !objects.Any(o => o.IsAlive);
        }
    }

    /// <summary>A TLS connection for each would take several times the memory of a stream.</summary>
    [Fact]
    public async Task WebSockets_WithoutAnyOtherRequest_ShareALink()
    {
        await StartAsync(Options);

        using var first = await ConnectAsync();
        using var second = await ConnectAsync();

        Assert.Single(PathsOf(_api.Engine).Connections);
    }

    [Fact]
    public async Task WebSocket_ToAPeerWithoutKmux_EchoesAndSoDoesALaterRequest()
    {
        await StartAsync(Options, apiOptions: Options with { UseKmux = false });

        using var socket = await ConnectAsync();

        await AssertEchoesAsync(socket);
        using var client = Sidecar.Client(_web.Port("upstream:api"));
        Assert.Equal("page", await client.GetStringAsync("/"));
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task Tunnel_WhenItEnds_IsLoggedWithItsHeadersAndBytes(string version, Lane lane)
    {
        await StartAsync(Options with { FastestLane = lane });
        using var socket = await ConnectAsync(version);
        await AssertEchoesAsync(socket);

        // The format is one that the request could not know.
        await LogAsync(_web, "%REQ(:PATH)% %REQ(X-ROLE)% %RESP(X-SERVED)% %BYTES_RECEIVED% %BYTES_SENT% %RESPONSE_CODE% %UPSTREAM_HOST%");
        await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, default);
        socket.Dispose();

        var status = version == "1.1" ? 101 : 200;
        Assert.Equal($"/chat?room=1 guest yes 18 10 {status} 127.0.0.1:{_api.InboundPort}", await LoggedLineAsync());
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task Tunnel_UntilItEnds_CountsInTheCircuitBreakerAndTheBalancer(string version, Lane lane)
    {
        await StartAsync(Options with { FastestLane = lane });
        using var socket = await ConnectAsync(version);
        await AssertEchoesAsync(socket);
        Assert.Equal((1, 1, 1), Counts());

        socket.Abort();

        await _web.EndedAsync(1);
        Assert.Equal((0, 0, 0), Counts());

        (int Requests, int Connections, int Pending) Counts()
        {
            var cluster = Assert.Single(_web.Engine.Describe().Clusters);
            return (cluster.Requests, cluster.Connections, Assert.Single(cluster.Endpoints).Pending);
        }
    }

    [Fact]
    public async Task Tunnel_ThatSpansAReport_IsReportedAsOpen()
    {
        await StartAsync(Options);
        using var socket = await ConnectAsync();
        await AssertEchoesAsync(socket);

        _api.Engine.CollectTraffic();

        var stats = Assert.Single(_api.Engine.CollectTraffic().Edges).Value;
        Assert.Equal((0, 1), (stats.Requests, stats.Open));
    }

    [Fact]
    public async Task Tunnel_AfterAChangedIntention_IsJudgedByItsHeaders()
    {
        await StartAsync(Options);
        await LogAsync(_api, "%RESPONSE_CODE% %RESPONSE_FLAGS%");
        using var socket = await ConnectAsync();
        await AssertEchoesAsync(socket);

        await AllowOnlyAsync("guest");
        await AssertEchoesAsync(socket);
        await AllowOnlyAsync("admin");

        await AssertBreaksAsync(socket);
        Assert.Equal("101 INT", await LoggedLineAsync());

        Task AllowOnlyAsync(string role)
        {
            var permission = new IntentionPermission
            {
                Action = "allow",
                Http = new() { Header = [new() { Name = "x-role", Exact = role }] },
            };
            var intention = Sidecar.Deny("web", "api") with { Permissions = [permission] };
            return _api.MustApplyAsync(s => s with { Intentions = Sidecar.Policy("api", IntentionAction.Deny, intention) });
        }
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task Tunnel_ThatStaysIdle_EndsWithTheFlagUT(string version, Lane lane)
    {
        var (time, timeout) = (new ManualTimeProvider(DateTimeOffset.UtcNow), TimeSpan.FromSeconds(47));
        await StartAsync(Options with { FastestLane = lane, StreamIdleTimeout = timeout }, apiOptions: Options, webTime: time);
        await LogAsync(_web, "%RESPONSE_FLAGS%");
        using var socket = await ConnectAsync(version);
        await AssertEchoesAsync(socket);

        // The echo may be counted as activity after it has arrived, so one step might not be enough.
        await Eventually.TrueAsync(HasEndedAfterTimeout, () => "the tunnel is open");

        await AssertBreaksAsync(socket);
        Assert.Equal("UT", await LoggedLineAsync());

        bool HasEndedAfterTimeout()
        {
            time.Advance(timeout);
            return _web.RequestsIn(Lane.Pipeline) == 1;
        }
    }

    [Theory]
    [InlineData("1.1", true)]
    [InlineData("2.0", true)]
    [InlineData("1.1", false)]
    public async Task Drain_WithAnOpenTunnel_WaitsForItsEnd(string version, bool drainsSource)
    {
        await StartAsync(Options);
        var drained = drainsSource ? _web : _api;
        using var socket = await ConnectAsync(version);
        using var idle = new TcpClient("127.0.0.1", _web.Port("upstream:api"));
        await idle.Client.SendAsync("GET / HTTP/1.1\r\nHost: api\r\n\r\n"u8.ToArray());
        await drained.EndedAsync(1);

        var draining = drained.Engine.DrainAsync(Eventually.DefaultTimeout);
        if (drainsSource)
        {
            // The drain has reached its last step when it closes idle connections.
            await Tcp.TcpPath.ReadToEndAsync(idle.Client);
        }

        await AssertEchoesAsync(socket);
        Assert.False(draining.IsCompleted);

        await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, default);
        socket.Dispose();
        await draining;
        await drained.EndedAsync(2);
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_paths")]
    private static extern ref DataPaths PathsOf(ProxyEngine engine);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference[] ObjectsOfTheRequestIn(Sidecar sidecar)
    {
        var request = PathsOf(sidecar.Engine).Connections.SelectMany(c => c.Requests.Snapshot()).OfType<RequestContext>().Single();
        var http = request.Http;
        return [new(request), new(http), new(http.Features), new(request.RequestHeaders), new(http.Response.Headers)];
    }

    private static async Task AssertEchoesAsync(ClientWebSocket socket)
    {
        using var limit = new CancellationTokenSource(Eventually.DefaultTimeout);
        var buffer = new byte[64];
        await socket.SendAsync("ping"u8.ToArray(), WebSocketMessageType.Text, true, limit.Token);
        var echo = await socket.ReceiveAsync(buffer, limit.Token);
        Assert.Equal("ping", Encoding.ASCII.GetString(buffer, 0, echo.Count));
    }

    private static async Task AssertBreaksAsync(ClientWebSocket socket)
    {
        using var limit = new CancellationTokenSource(Eventually.DefaultTimeout);
        await Assert.ThrowsAsync<WebSocketException>(() => socket.ReceiveAsync(new byte[64], limit.Token));
    }

    private async Task StartAsync(
        ProxyEngineOptions options, bool isIngress = false, ProxyEngineOptions? apiOptions = null, TimeProvider? webTime = null)
    {
        _api = await Sidecar.ForAppAsync(_certs, "api", _app.Port, ServiceProtocol.Http, apiOptions ?? options);
        _web = await Sidecar.ForAppAsync(_certs, "web", _app.Port, options: options, time: webTime);
        var port = await _web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", _api.InboundPort));
        _origin = isIngress ? $"wss://127.0.0.1:{await _web.AddIngressAsync(usesTls: true)}" : $"ws://127.0.0.1:{port}";
    }

    private async Task<ClientWebSocket> ConnectAsync(string version = "1.1")
    {
        using var limit = new CancellationTokenSource(Eventually.DefaultTimeout);
        var socket = new ClientWebSocket();
        socket.Options.HttpVersion = Version.Parse(version);
        socket.Options.HttpVersionPolicy = HttpVersionPolicy.RequestVersionExact;
        socket.Options.KeepAliveInterval = TimeSpan.Zero;
        socket.Options.SetRequestHeader("X-Role", "guest");
        await socket.ConnectAsync(new Uri($"{_origin}/chat?room=1"), _invoker, limit.Token);
        return socket;
    }

    private async Task EchoAsync(HttpContext http)
    {
        if (!http.WebSockets.IsWebSocketRequest)
        {
            await http.Response.WriteAsync("page");
            return;
        }

        await _beforeAccept();
        http.Response.Headers["X-Served"] = "yes";
        using var socket = await http.WebSockets.AcceptWebSocketAsync();
        var buffer = new byte[64].AsMemory();
        while (await socket.ReceiveAsync(buffer, http.RequestAborted) is { MessageType: not WebSocketMessageType.Close } received)
        {
            await socket.SendAsync(buffer[..received.Count], received.MessageType, received.EndOfMessage, http.RequestAborted);
        }

        await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, http.RequestAborted);
    }

    private Task LogAsync(Sidecar sidecar, string format)
    {
        var logs = new AccessLogsConfig { Enabled = true, Type = "file", Path = _folder.File("log"), TextFormat = format };
        return sidecar.MustApplyAsync(s => s with { Inbound = s.Inbound! with { AccessLogs = logs } });
    }

    private async Task<string> LoggedLineAsync()
    {
        string[] lines = [];
        await Eventually.HoldsAsync("a line is logged", async () => (lines = await File.ReadAllLinesAsync(_folder.File("log"))).Length > 0);
        return Assert.Single(lines);
    }
}
