using System.Net.WebSockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Traffic;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Traffic;

public sealed class WebSocketReportTests
{
    private const int MessageBytes = 1000;

    [Fact]
    public async Task WebSocket_ReportsItsBytesOnceAsTheyPass_AndTheLatencyOfItsUpgrade()
    {
        using var certs = new CertFactory();
        var time = new ManualTimeProvider(TimeProvider.System.GetUtcNow());
        await using var app = await FakeApp.StartAsync(EchoOnceAsync);
        await using var api = await Sidecar.ForAppAsync(certs, "api", app.Port, ServiceProtocol.Http);
        await using var web = await Sidecar.StartAsync(certs, "web", Sidecar.LongTimeouts, time: time);
        var port = await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort));
        using var socket = new ClientWebSocket();
        await socket.ConnectAsync(new Uri($"ws://127.0.0.1:{port}/"), default);
        await socket.SendAsync(new byte[MessageBytes], WebSocketMessageType.Binary, endOfMessage: true, default);
        await socket.ReceiveAsync(new byte[MessageBytes], default);
        time.Advance(TimeSpan.FromSeconds(8));

        var (_, open) = await web.EdgeAsync(stats => stats is { RequestBytes: > MessageBytes, ResponseBytes: > MessageBytes });
        await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, default);
        socket.Dispose();
        var (_, closed) = await web.EdgeAsync(stats => stats.Requests == 1);

        Assert.Equal((0, 1), (open.Requests, open.Outcomes.Relayed));
        Assert.InRange(closed.RequestBytes, 0, MessageBytes / 2);
        Assert.Equal((1, new RequestOutcomes(Late: 1, LateStreams: 1)), (closed.Latency[0], closed.Outcomes));
    }

    private static async Task EchoOnceAsync(HttpContext http)
    {
        using var socket = await http.WebSockets.AcceptWebSocketAsync();
        await socket.ReceiveAsync(new byte[MessageBytes], default);
        await socket.SendAsync(new byte[MessageBytes], WebSocketMessageType.Binary, endOfMessage: true, default);
        await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, default);
    }
}
