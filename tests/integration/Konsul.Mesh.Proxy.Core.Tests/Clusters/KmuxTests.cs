using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Net.WebSockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.Kestrel;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;

namespace Konsul.Mesh.Proxy.Core.Tests.Clusters;

/// <summary>Behavior specific to kmux/1 links. Most other tests with two sidecars use kmux too.</summary>
[Collection(nameof(Floods))]
public sealed class KmuxTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);
    private static readonly ProxyEngineOptions Kmux = Sidecar.LongTimeouts with { UseKmux = true };
    private readonly CertFactory _certs = new();

    /// <summary>A fleet is upgraded one by one, in any order.</summary>
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Request_WithMixedKmuxSupport_Succeeds(bool caller, bool called)
    {
        await using var app = await FakeApp.StartAsync(c => c.Request.Body.CopyToAsync(c.Response.Body));
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, options: Sidecar.LongTimeouts with { UseKmux = called });
        await using var web = await Sidecar.StartAsync(_certs, "web", Sidecar.LongTimeouts with { UseKmux = caller });
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort)));

        var answers = await Task.WhenAll(Enumerable.Range(0, 20).Select(async i =>
        {
            using var answer = await client.PostAsync("/", new StringContent($"body {i}"));
            return await answer.Content.ReadAsStringAsync();
        })).WaitAsync(Limit);

        Assert.Equal(Enumerable.Range(0, 20).Select(i => $"body {i}"), answers);
    }

    [Fact]
    public async Task Peer_ReplacedByANewerOne_SwitchesToKmuxWithoutALostRequest()
    {
        await using var app = await FakeApp.SayingAsync("old");
        await using var web = await Sidecar.StartAsync(_certs, "web", Kmux);
        var api = await Sidecar.ForAppAsync(_certs, "api", app.Port);
        var port = api.InboundPort;
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", port)));
        Assert.Equal("old", await client.GetStringAsync("/"));

        await api.DisposeAsync();
        using var newer = new KmuxPeer(_certs, s => KmuxPeer.RespondAsync(s, "new"), port);

        Assert.Equal("new", await client.GetStringAsync("/").WaitAsync(Limit));
    }

    /// <summary>A refused stream was not processed, so any request on it may be retried.</summary>
    [Fact]
    public async Task Posts_ThatAPeerRefuses_AreRetriedOnAnother()
    {
        using var refusing = new KmuxPeer(_certs, s =>
        {
            s.Refuse();
            return Task.CompletedTask;
        });
        await PostToBothAsync(refusing);
    }

    /// <summary>It answers once on each stream, and closes it just when the next request comes.</summary>
    [Fact]
    public async Task Posts_OnStreamsThatTheirPeerCloses_AreRetriedOnAnother()
    {
        using var closing = new KmuxPeer(_certs, async s =>
        {
            Assert.Equal(0, await s.ReadAsync(Memory<byte>.Empty));
            s.End(unprocessed: true);
            await s.DisposeAsync();
        });
        await PostToBothAsync(closing);
    }

    [Fact]
    public async Task WebSocket_BesideRequests_NeedsNoConnectionOfItsOwn()
    {
        await using var app = await FakeApp.StartAsync(async c =>
        {
            if (c.WebSockets.IsWebSocketRequest)
            {
                using var accepted = await c.WebSockets.AcceptWebSocketAsync();
                await accepted.ReceiveAsync(new byte[10], c.RequestAborted);
            }
        });
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http, Kmux);
        await using var web = await Sidecar.StartAsync(_certs, "web", Kmux with { ConnectionsPerPeer = 1 });
        var port = await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort));
        using var client = Sidecar.Client(port);
        using var first = await client.GetAsync("/");
        using var socket = new ClientWebSocket();

        await socket.ConnectAsync(new Uri($"ws://127.0.0.1:{port}/"), CancellationToken.None).WaitAsync(Limit);

        Assert.Equal(1, api.Engine.Describe().Listeners.Single().OpenConnections);
        socket.Abort();
    }

    /// <summary>CVE-2023-44487, in this protocol: requests that are given up as fast as they are made.</summary>
    [Fact]
    public async Task RapidReset_IsCutOffAndOthersAreServed()
    {
        await using var app = await FakeApp.SayingAsync("ok");
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http, Kmux);
        await using var web = await Sidecar.StartAsync(_certs, "web", Kmux);
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort)));
        using var tcp = new TcpClient("127.0.0.1", api.InboundPort);
        await using var peer = new SslStream(tcp.GetStream(), false, (_, _, _, _) => true);
        await peer.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = "api",
            ApplicationProtocols = [new SslApplicationProtocol("kmux/1")],
            ClientCertificateContext = _certs.Identity("web").Handshake,
        });
        var get = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"u8.ToArray();

        await peer.WriteAsync(new byte[8]);
        var flood = await Record.ExceptionAsync(async () =>
        {
            for (var i = 1; i < 50_000; i++)
            {
                await peer.WriteAsync((byte[])[.. Frame(1, 1, i), .. Frame(2, 0, i, get), .. Frame(4, 0, i)]).AsTask().WaitAsync(Limit);
            }
        });

        Assert.IsType<IOException>(flood);
        Assert.Equal("ok", await client.GetStringAsync("/").WaitAsync(Limit));
    }

    private static byte[] Frame(byte type, byte detail, int generation, params byte[] payload)
    {
        byte[] frame = [type, detail, 0, 0, 0, 0, 0, 0, .. payload];
        BinaryPrimitives.WriteUInt16BigEndian(frame.AsSpan(2), (ushort)payload.Length);
        BinaryPrimitives.WriteUInt16BigEndian(frame.AsSpan(6), (ushort)generation);
        return frame;
    }

    private async Task PostToBothAsync(KmuxPeer refusing)
    {
        await using var app = await FakeApp.StartAsync(c => c.Request.Body.CopyToAsync(c.Response.Body));
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http, Kmux);
        await using var web = await Sidecar.StartAsync(_certs, "web", Kmux);
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", refusing.Port), ("b", api.InboundPort)));

        for (var i = 0; i < 20; i++)
        {
            using var answer = await client.PostAsync("/", new StringContent($"body {i}")).WaitAsync(Limit);
            Assert.Equal($"body {i}", await answer.Content.ReadAsStringAsync());
        }

        Assert.NotEqual(0, refusing.Streams);
    }
}
