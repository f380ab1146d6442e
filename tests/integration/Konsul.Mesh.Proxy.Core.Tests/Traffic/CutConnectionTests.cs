using System.Net;
using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Traffic;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Traffic;

/// <summary>What both ends report of how a connection or a stream ended. The test plays the client and the app on plain sockets.</summary>
public sealed class CutConnectionTests : IAsyncDisposable
{
    private const string Upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n";

    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(1);
    private static readonly byte[] ServerClose = [0x88, 0];
    private static readonly byte[] ClientClose = [0x88, 0x80, 1, 2, 3, 4];

    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _apiTime = new(TimeProvider.System.GetUtcNow());
    private readonly ManualTimeProvider _webTime = new(TimeProvider.System.GetUtcNow());
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly Socket _client = new(SocketType.Stream, ProtocolType.Tcp);
    private Socket _app = null!;
    private Sidecar _api = null!;
    private Sidecar _web = null!;

    public enum Path
    {
        Kmux,
        Tls,
        Gateway,
    }

    public enum Ending
    {
        AppResets,
        AppSendsFin,
        AppSendsCloseFrameAndResets,
        ClientSendsCloseFrame,
        ClientSendsFin,
        ClientResets,
    }

    public static MatrixTheoryData<Path, Ending> WebSocketEndings => new(Enum.GetValues<Path>(), Enum.GetValues<Ending>());

    public static MatrixTheoryData<Path, Ending> TcpEndings =>
        new([Path.Kmux, Path.Tls], [Ending.AppResets, Ending.AppSendsFin, Ending.ClientSendsFin, Ending.ClientResets]);

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        _app.Dispose();
        _listener.Dispose();
        await _web.DisposeAsync();
        await _api.DisposeAsync();
        _certs.Dispose();
    }

    [Theory]
    [MemberData(nameof(WebSocketEndings))]
    public async Task WebSocket_IsCut_IfTheAppEndsItWithoutACloseFrame(Path path, Ending ending)
    {
        await OpenWebSocketAsync(path);

        await EndAsync(ending);

        var isCut = ending is Ending.AppResets or Ending.AppSendsFin;
        await AssertBothReportAsync(stats => stats.Requests == 1, cut: isCut ? 1 : 0);
    }

    [Theory]
    [MemberData(nameof(TcpEndings))]
    public async Task TcpConnection_IsCut_IfTheAppResetsIt(Path path, Ending ending)
    {
        await OpenTcpAsync(path);

        await EndAsync(ending);

        await AssertBothReportAsync(HasClosed, cut: ending == Ending.AppResets ? 1 : 0);
    }

    [Fact]
    public async Task TcpConnection_ResetBeforeTheFirstByte_IsAnErrorAndNotCut()
    {
        await ConnectAsync(ServiceProtocol.Tcp, Path.Kmux, "ping");

        await EndAsync(Ending.AppResets);

        await AssertBothReportAsync(HasClosed, cut: 0, errors: 1);
    }

    [Fact]
    public async Task TcpConnection_ResetAfterTheAppsFin_IsNotCut()
    {
        await OpenTcpAsync(Path.Kmux);
        _app.Shutdown(SocketShutdown.Send);
        await EndedAsync(_client);

        await EndAsync(Ending.AppResets);

        await AssertBothReportAsync(HasClosed, cut: 0);
    }

    /// <summary>Only the destination's clock reaches the end of the timeout.</summary>
    [Fact]
    public async Task WebSocket_ThatTheDestinationsIdleTimeoutEnds_IsNotCut()
    {
        await OpenWebSocketAsync(Path.Kmux);
        await _web.EdgeAsync(stats => stats.ResponseBytes >= 2 * ServerClose.Length);

        _webTime.Advance(IdleTimeout - TimeSpan.FromSeconds(1));
        await Eventually.TrueAsync(
            () =>
            {
                _apiTime.Advance(IdleTimeout);
                return _client.Poll(TimeSpan.Zero, SelectMode.SelectRead);
            },
            () => "the WebSocket is open");

        Assert.Equal(0, (await _api.EdgeAsync(stats => stats.Requests == 1)).Stats.Outcomes.Cut);
        Assert.Equal(0, (await _web.EdgeAsync(stats => stats.Requests == 1)).Stats.Outcomes.Cut);
    }

    [Fact]
    public async Task Connection_ToAnInstanceThatWasWithdrawn_IsNotCut()
    {
        await OpenWebSocketAsync(Path.Kmux);
        await _web.SetEndpointsAsync("api");

        await EndAsync(Ending.AppResets);

        Assert.Equal(0, (await _web.EdgeAsync(stats => stats.Requests == 1)).Stats.Outcomes.Cut);
    }

    [Fact]
    public async Task Connection_ThatTheDestinationsDrainEnds_IsNotCut()
    {
        await OpenTcpAsync(Path.Kmux);

        var drain = _api.Engine.DrainAsync(TimeSpan.FromSeconds(2));
        await Eventually.TrueAsync(
            () =>
            {
                _apiTime.Advance(TimeSpan.FromMilliseconds(100));
                return drain.IsCompleted;
            },
            () => "the drain goes on");

        await AssertBothReportAsync(HasClosed, cut: 0);
    }

    [Theory]
    [MemberData(nameof(LanePair.Lanes), MemberType = typeof(LanePair))]
    public async Task EventStream_ThatTheAppBreaksOff_IsAnErrorAndNotCut(Lane lane)
    {
        await ConnectAsync(ServiceProtocol.Http, Path.Kmux, "GET / HTTP/1.1\r\nHost: api\r\n\r\n", lane);
        await PassAsync(_app, _client, "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n");
        await PassAsync(_app, _client, "1\r\nx\r\n");

        await EndAsync(Ending.AppSendsFin);

        await AssertBothReportAsync(stats => stats.Requests == 1, cut: 0, errors: 1, relayed: 0);
    }

    private static bool HasClosed(EdgeStats stats) => stats is { Connections: 1, Open: 0 };

    private static Task PassAsync(Socket from, Socket to, string text) => PassAsync(from, to, Encoding.ASCII.GetBytes(text));

    private static async Task PassAsync(Socket from, Socket to, byte[] bytes)
    {
        await from.SendAsync(bytes);
        Assert.NotEqual(0, await to.ReceiveAsync(new byte[4096]));
    }

    /// <summary>Waits for the FIN or the reset that the other side has sent.</summary>
    private static async Task EndedAsync(Socket socket)
    {
        try
        {
            while (await socket.ReceiveAsync(new byte[4096]) > 0)
            {
            }
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionReset)
        {
        }
    }

    private async Task ConnectAsync(ServiceProtocol protocol, Path path, string first, Lane lane = Lane.Fast)
    {
        _listener.Start();
        var options = Sidecar.LongTimeouts with { UseKmux = path != Path.Tls, FastestLane = lane, StreamIdleTimeout = IdleTimeout };
        _api = await Sidecar.ForAppAsync(_certs, "api", ((IPEndPoint)_listener.LocalEndpoint).Port, protocol, options, _apiTime);
        _web = await Sidecar.StartAsync(_certs, "web", options, time: _webTime);
        var port = await _web.AddUpstreamAsync("api", protocol, ("a", _api.InboundPort));
        await _client.ConnectAsync(IPAddress.Loopback, path == Path.Gateway ? await _web.AddIngressAsync(usesTls: false) : port);
        await _client.SendAsync(Encoding.ASCII.GetBytes(first));
        _app = await _listener.AcceptSocketAsync();
        await _app.ReceiveAsync(new byte[4096]);
    }

    private async Task OpenTcpAsync(Path path)
    {
        await ConnectAsync(ServiceProtocol.Tcp, path, "ping");
        await PassAsync(_app, _client, "pong");
    }

    /// <summary>The message looks like Close frames, and begins in the packet of the 101.</summary>
    private async Task OpenWebSocketAsync(Path path)
    {
        await ConnectAsync(ServiceProtocol.Http, path, $"GET / HTTP/1.1\r\nHost: api\r\n{Upgrade}");
        await PassAsync(_app, _client, [.. Encoding.ASCII.GetBytes($"HTTP/1.1 101 Switching Protocols\r\n{Upgrade}"), 0x82, 4]);
        await PassAsync(_app, _client, [.. ServerClose, .. ServerClose]);
    }

    /// <summary>The app resets after the client has left, as one does that has unread data.</summary>
    private async Task EndAsync(Ending ending)
    {
        switch (ending)
        {
            case Ending.AppSendsCloseFrameAndResets:
                await PassAsync(_app, _client, ServerClose);
                break;
            case Ending.ClientSendsCloseFrame:
                await PassAsync(_client, _app, ClientClose);
                break;
            case Ending.ClientSendsFin:
                _client.Shutdown(SocketShutdown.Send);
                await EndedAsync(_app);
                break;
            case Ending.ClientResets:
                _client.Close(timeout: 0);
                await EndedAsync(_app);
                _app.Dispose();
                return;
        }

        if (ending == Ending.AppSendsFin)
        {
            _app.Shutdown(SocketShutdown.Send);
        }
        else
        {
            _app.Close(timeout: 0);
        }

        await EndedAsync(_client);
        _client.Dispose();
    }

    private async Task AssertBothReportAsync(Func<EdgeStats, bool> hasEnded, int cut, int errors = 0, int relayed = 1)
    {
        foreach (var sidecar in new[] { _api, _web })
        {
            var (_, stats) = await sidecar.EdgeAsync(hasEnded);
            var reported = (sidecar.Service, stats.Outcomes.Relayed, stats.Outcomes.Cut, stats.Errors);
            Assert.Equal((sidecar.Service, relayed, cut, errors), reported);
        }
    }
}
