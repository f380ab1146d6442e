using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Traffic;
using Konsul.Mesh.Proxy.Core.Traffic;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Proxy.Core.Tests.Inbound;

/// <summary>The mTLS callers of an instance that is on trial, and is then rejected.</summary>
public sealed class ShedCallsTests : IAsyncDisposable
{
    private const string Cluster = "api.default.dc1";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _time = new(TimeProvider.System.GetUtcNow());
    private readonly TaskCompletionSource _arrived = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _release = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private FakeApp _app = null!;
    private Sidecar _api = null!;
    private Sidecar _web = null!;
    private HttpClient _client = null!;
    private int _port;

    public static MatrixTheoryData<Lane, bool> LanesAndKmux => new([Lane.Fast, Lane.Pipeline], [true, false]);

    public async ValueTask DisposeAsync()
    {
        _release.TrySetResult();
        _client.Dispose();
        await _web.DisposeAsync();
        await _api.DisposeAsync();
        await _app.DisposeAsync();
        _certs.Dispose();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task WebSocket_IsClosedAfterTheGrace(bool usesKmux)
    {
        await StartAsync(ServiceProtocol.Http, usesKmux);
        using var socket = await OpenWebSocketAsync();

        await RejectAsync();
        Pass(seconds: 4);
        await EchoAsync(socket);
        Pass(seconds: 2);

        await Assert.ThrowsAsync<WebSocketException>(() => socket.ReceiveAsync(new byte[1], default).WaitAsync(Patience));
        await AssertShedAsync(stats => stats.Requests == 1);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task TcpConnection_IsClosedAfterTheGrace(bool usesKmux)
    {
        await StartAsync(ServiceProtocol.Tcp, usesKmux);
        using var socket = await OpenWebSocketAsync();

        await RejectAsync();
        Pass(seconds: 4);
        await EchoAsync(socket);
        Pass(seconds: 2);

        await Assert.ThrowsAsync<WebSocketException>(() => socket.ReceiveAsync(new byte[1], default).WaitAsync(Patience));
        socket.Dispose();
        await AssertShedAsync(stats => stats is { Connections: 1, Open: 0 });
    }

    [Theory]
    [MemberData(nameof(LanesAndKmux))]
    public async Task StreamedResponse_IsClosedAfterTheGrace(Lane lane, bool usesKmux)
    {
        await StartAsync(ServiceProtocol.Http, usesKmux, lane);
        using var response = await _client.GetAsync("/stream", HttpCompletionOption.ResponseHeadersRead);

        await RejectAsync();
        Pass(seconds: 6);

        await Assert.ThrowsAsync<HttpRequestException>(() => response.Content.ReadAsStringAsync().WaitAsync(Patience));
        await AssertShedAsync(stats => stats.Requests == 1);
    }

    [Theory]
    [InlineData("/stream", 6)]
    [InlineData("/slow", 31)]
    public async Task GrpcStream_EndsWithAStatusThatClientsRetry(string path, int seconds)
    {
        await StartAsync(ServiceProtocol.Grpc);
        _client.DefaultRequestVersion = HttpVersion.Version20;
        _client.DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact;
        _client.DefaultRequestHeaders.TE.ParseAdd("trailers");
        using var message = new ByteArrayContent(new byte[5]) { Headers = { ContentType = new("application/grpc") } };
        var call = _client.PostAsync(path, message);
        await _arrived.Task;

        await RejectAsync();
        Pass(seconds);
        await Eventually.TrueAsync(
            () =>
            {
                Pass(seconds: 1);
                return call.IsCompleted;
            },
            () => "the call is open");

        using var response = await call;
        var status = response.Headers.Concat(response.TrailingHeaders).Single(field => field.Key == "grpc-status");
        Assert.Equal(["14"], status.Value);
        AssertShed((await _api.EdgeAsync(stats => stats.Requests == 1)).Stats);
    }

    [Theory]
    [InlineData(Lane.Fast, "/slow")]
    [InlineData(Lane.Fast, "/download")]
    [InlineData(Lane.Pipeline, "/slow")]
    [InlineData(Lane.Pipeline, "/download")]
    public async Task OrdinaryRequest_InFlight_Finishes(Lane lane, string path)
    {
        await StartAsync(ServiceProtocol.Http, lane: lane);
        var call = _client.GetStringAsync(path);
        await _arrived.Task;

        await RejectAsync();
        Pass(seconds: 40);
        _release.SetResult();

        Assert.EndsWith("end", await call, StringComparison.Ordinal);
    }

    /// <summary>A caller that relays the service as TCP cannot move a client's later requests to another instance.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task KeepAliveConnection_ThatACallerRelays_IsClosedBetweenRequests(bool isBusy)
    {
        await StartAsync(ServiceProtocol.Http, usesKmux: false, upstreamProtocol: ServiceProtocol.Tcp);
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, _port);
        Assert.DoesNotContain("Connection: close", await GetAsync(), StringComparison.Ordinal);

        await RejectAsync();
        Pass(seconds: isBusy ? 1 : 6);

        if (isBusy)
        {
            Assert.Contains("Connection: close", await GetAsync(), StringComparison.Ordinal);
        }

        Assert.Equal(0, await socket.ReceiveAsync(new byte[1]).WaitAsync(Patience));

        async Task<string> GetAsync()
        {
            await socket.SendAsync("GET /empty HTTP/1.1\r\nHost: api\r\n\r\n"u8.ToArray());
            var head = new byte[1024];
            return System.Text.Encoding.ASCII.GetString(head, 0, await socket.ReceiveAsync(head));
        }
    }

    [Theory]
    [InlineData(ServiceProtocol.Http)]
    [InlineData(ServiceProtocol.Tcp)]
    public async Task Connection_OpenedAsALastResort_Stays(ServiceProtocol protocol)
    {
        await StartAsync(protocol);
        await ShedAsync(isOn: true);
        Pass(seconds: 6);

        using var socket = await OpenWebSocketAsync();
        Pass(seconds: 40);

        await EchoAsync(socket);
    }

    [Fact]
    public async Task Connection_WhenSheddingEndsWithinTheGrace_Stays()
    {
        await StartAsync(ServiceProtocol.Tcp);
        using var socket = await OpenWebSocketAsync();

        await ShedAsync(isOn: true);
        Pass(seconds: 3);
        await ShedAsync(isOn: false);
        Pass(seconds: 10);

        await EchoAsync(socket);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task WebSocket_OutlivesARelease_AndIsCutIfTheAppResetsIt(int httpVersion)
    {
        await StartAsync(ServiceProtocol.Http);
        using var socket = await OpenWebSocketAsync(isHttp2: httpVersion == 2);
        await _web.SetEndpointsAsync("api", ("new", _api.InboundPort));
        await EchoAsync(socket);

        await socket.SendAsync(new byte[1], WebSocketMessageType.Text, endOfMessage: true, default);
        await Assert.ThrowsAsync<WebSocketException>(() => socket.ReceiveAsync(new byte[1], default));

        Assert.Equal(1, (await _web.EdgeAsync(stats => stats.Requests == 1)).Stats.Outcomes.Cut);
    }

    private static async Task EchoAsync(ClientWebSocket socket)
    {
        await socket.SendAsync(new byte[1], WebSocketMessageType.Binary, endOfMessage: true, default);
        Assert.Equal(1, (await socket.ReceiveAsync(new byte[1], default)).Count);
    }

    private static void AssertShed(EdgeStats stats)
    {
        Assert.Equal([(ResponseFlag.REJ, 1L)], stats.Flags);
        Assert.Equal((0, 0, 0, 0), (stats.Errors, stats.ClientErrors, stats.Denied, stats.Outcomes.Cut));
    }

    private async Task AssertShedAsync(Func<EdgeStats, bool> hasEnded)
    {
        AssertShed((await _api.EdgeAsync(hasEnded)).Stats);
        var (_, sent) = await _web.EdgeAsync(hasEnded);
        Assert.Equal((0, 0), (sent.Errors, sent.Outcomes.Cut));
    }

    private async Task<ClientWebSocket> OpenWebSocketAsync(bool isHttp2 = false)
    {
        var socket = new ClientWebSocket();
        socket.Options.HttpVersion = isHttp2 ? HttpVersion.Version20 : HttpVersion.Version11;
        socket.Options.HttpVersionPolicy = HttpVersionPolicy.RequestVersionExact;
        await socket.ConnectAsync(new Uri($"ws://127.0.0.1:{_port}/"), _client, default);
        await EchoAsync(socket);
        return socket;
    }

    private void Pass(int seconds)
    {
        for (var i = 0; i < seconds; i++)
        {
            _time.Advance(TimeSpan.FromSeconds(1));
        }
    }

    private Task ShedAsync(bool isOn) => _api.MustApplyAsync(s => s with { Inbound = s.Inbound! with { ShedsCalls = isOn } });

    /// <summary>The released instance only has to be listed.</summary>
    private async Task RejectAsync()
    {
        var released = new Model.Snapshots.Endpoint("old", "127.0.0.1", FreePorts.Next(), 1);
        await _web.MustApplyAsync(s => s with { Endpoints = s.Endpoints.SetItem(Cluster, s.Endpoints[Cluster].Add(released)) });
        await ShedAsync(isOn: true);
    }

    private async Task StartAsync(
        ServiceProtocol protocol, bool usesKmux = true, Lane lane = Lane.Fast, ServiceProtocol? upstreamProtocol = null)
    {
        var options = Sidecar.LongTimeouts with { UseKmux = usesKmux, FastestLane = lane };
        _app = await FakeApp.StartAsync(RespondAsync, protocol == ServiceProtocol.Grpc ? HttpProtocols.Http2 : HttpProtocols.Http1);
        _api = await Sidecar.ForAppAsync(_certs, "api", _app.Port, protocol, options, _time);
        _web = await Sidecar.StartAsync(_certs, "web", options);
        _port = await _web.AddUpstreamAsync("api", upstreamProtocol ?? protocol);
        _client = Sidecar.Client(_port);
        var held = new Model.Snapshots.Endpoint("new", "127.0.0.1", _api.InboundPort, 1) { IsHeld = true, IsDirectOnly = true };
        await _web.MustApplyAsync(s => s with { Endpoints = s.Endpoints.SetItem(Cluster, [held]) });
    }

    private async Task RespondAsync(HttpContext http)
    {
        if (http.WebSockets.IsWebSocketRequest)
        {
            using var socket = await http.WebSockets.AcceptWebSocketAsync();
            while (await socket.ReceiveAsync(new byte[1], default) is { MessageType: WebSocketMessageType.Binary })
            {
                await socket.SendAsync(new byte[1], WebSocketMessageType.Binary, endOfMessage: true, default);
            }

            http.Abort();
            return;
        }

        if (http.Request.Path == "/empty")
        {
            return;
        }

        http.Response.ContentType = http.Request.ContentType;
        http.Response.ContentLength = http.Request.Path == "/download" ? "begin, end".Length : null;
        if (http.Request.Path != "/slow")
        {
            await http.Response.WriteAsync("begin, ");
        }

        _arrived.SetResult();
        await _release.Task;
        await http.Response.WriteAsync("end");
    }
}
