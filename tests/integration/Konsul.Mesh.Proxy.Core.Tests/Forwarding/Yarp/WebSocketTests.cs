using System.Net.WebSockets;
using System.Text;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Yarp;

public sealed class WebSocketTests
{
    private readonly CertFactory _certs = new();

    /// <summary>RFC 8441: over HTTP/2 it is a CONNECT; the app gets the upgrade that it knows.</summary>
    [Theory]
    [InlineData("1.1", false)]
    [InlineData("2.0", false)]
    [InlineData("2.0", true)]
    public async Task WebSocket_OfEitherVersion_EchoesThroughBothSidecars(string version, bool isIngress)
    {
        await using var app = await FakeApp.StartAsync(async c =>
        {
            using var socket = await c.WebSockets.AcceptWebSocketAsync();
            var buffer = new byte[64];
            WebSocketReceiveResult got;
            while ((got = await socket.ReceiveAsync(buffer, c.RequestAborted)).MessageType != WebSocketMessageType.Close)
            {
                await socket.SendAsync(buffer.AsMemory(0, got.Count), got.MessageType, got.EndOfMessage, c.RequestAborted);
            }

            await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, c.RequestAborted);
        });
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        var port = await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort));
        var origin = isIngress ? $"wss://127.0.0.1:{await web.AddIngressAsync(usesTls: true)}" : $"ws://127.0.0.1:{port}";
        using var invoker = new HttpMessageInvoker(
            new SocketsHttpHandler { UseProxy = false, SslOptions = { RemoteCertificateValidationCallback = (_, _, _, _) => true } });
        using var socket = new ClientWebSocket();
        socket.Options.HttpVersion = Version.Parse(version);
        socket.Options.HttpVersionPolicy = HttpVersionPolicy.RequestVersionExact;
        using var limit = new CancellationTokenSource(Eventually.DefaultTimeout);

        await socket.ConnectAsync(new Uri($"{origin}/chat"), invoker, limit.Token);
        await socket.SendAsync("ping"u8.ToArray(), WebSocketMessageType.Text, true, limit.Token);
        var buffer = new byte[64];
        var echo = await socket.ReceiveAsync(buffer, limit.Token);
        await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, limit.Token);

        Assert.Equal("ping", Encoding.ASCII.GetString(buffer, 0, echo.Count));

        // A text frame and a close frame each way; the client's are masked.
        socket.Dispose();
        await Eventually.TrueAsync(() => (SizeOf("request"), SizeOf("response")) == ("18", "10"), () => "the bytes are not counted");
        string? SizeOf(string message) => api.MetricLines($"konsul_mesh_{message}_body_size_bytes_sum").SingleOrDefault()?.Split(' ')[^1];
    }
}
