using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Traffic;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Tests.Inbound;

/// <summary>How a WebSocket ends whose app is in the engine's process, as with the .NET library.</summary>
public sealed class HostedAppConnectionTests : IHostedApp, IAsyncLifetime
{
    private static readonly byte[] Upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n"u8.ToArray();

    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _time = new(TimeProvider.System.GetUtcNow());
    private readonly TaskCompletionSource<MemorySocket> _accepted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Socket _client = new(SocketType.Stream, ProtocolType.Tcp);
    private MemorySocket _app = null!;
    private Sidecar _api = null!;
    private Sidecar _web = null!;

    IPAddress IHostedApp.CallerAddress => IPAddress.Loopback;

    bool IHostedApp.TryAccept(MemorySocket connection, bool isHttp2, bool isFromPeers) => _accepted.TrySetResult(connection);

    public async ValueTask InitializeAsync()
    {
        var options = Sidecar.Unlimited with { HostedApp = this };
        _api = await Sidecar.ForAppAsync(_certs, "api", appPort: 1, ServiceProtocol.Http, options, _time);
        _web = await Sidecar.StartAsync(_certs, "web");
        await _client.ConnectAsync(IPAddress.Loopback, await _web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", _api.InboundPort)));
        await _client.SendAsync((byte[])[.. "GET / HTTP/1.1\r\nHost: api\r\n"u8, .. Upgrade]);
        _app = await _accepted.Task;
        await _app.ReadAtLeastAsync(new byte[4096], minimumBytes: 1);
        await _app.WriteAsync((byte[])[.. "HTTP/1.1 101 Switching Protocols\r\n"u8, .. Upgrade]);
        await _client.ReceiveAsync(new byte[4096]);
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _app.DisposeAsync();
        await _web.DisposeAsync();
        await _api.DisposeAsync();
        _certs.Dispose();
    }

    [Fact]
    public async Task WebSocket_ThatTheAppAborts_IsCut()
    {
        await _app.DisposeAsync();
        Assert.Equal(0, await _client.ReceiveAsync(new byte[1]));
        _client.Dispose();

        Assert.Equal(1, (await _api.EdgeAsync(stats => stats.Requests == 1)).Stats.Outcomes.Cut);
        Assert.Equal(1, (await _web.EdgeAsync(stats => stats.Requests == 1)).Stats.Outcomes.Cut);
    }

    [Fact]
    public async Task WebSocket_OfARejectedInstance_IsClosed()
    {
        await _api.MustApplyAsync(s => s with { Inbound = s.Inbound! with { ShedsCalls = true } });

        _time.Advance(TimeSpan.FromSeconds(6));

        var (_, received) = await _api.EdgeAsync(stats => stats.Requests == 1);
        Assert.Equal([(ResponseFlag.REJ, 1L)], received.Flags);
    }
}
