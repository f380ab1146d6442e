using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;

namespace Konsul.Mesh.Proxy.Core.Tests.Management;

public sealed partial class ListenerHandoverTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromHours(1);
    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _time = new(TimeProvider.System.GetUtcNow());

    /// <summary>.NET sets SO_LINGER to 0 on what it closes while it accepts; accepted sockets inherit it, also in the process that goes on.</summary>
    [Fact]
    public async Task Drain_OfOfferedListeners_DoesNotMakeTheSuccessorResetItsConnections()
    {
        await using var api = await Sidecar.ForAppAsync(_certs, "api", FreePorts.Closed);
        var offered = (await api.Engine.Handover.OfferListenersAsync()).Single().Value;
        using var other = new Socket(new SafeSocketHandle(Duplicate((int)offered.Handle), ownsHandle: true));

        await api.Engine.DrainAsync(Limit);
        await Eventually.HoldsAsync("the offered socket is closed here", () => Task.FromResult(offered.SafeHandle.IsClosed));

        Assert.False(other.LingerState!.Enabled);
        using var client = new TcpClient();
        await client.ConnectAsync("127.0.0.1", api.InboundPort);
        using var accepted = await other.AcceptAsync();
        Assert.True(accepted.Connected);
    }

    [Fact]
    public async Task Keep_AfterAnOffer_BindsWhatWasLeftToTheOther()
    {
        await using var app = await FakeApp.SayingAsync("ok");
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        await web.AddUpstreamAsync("api", Model.Catalog.ServiceProtocol.Http, ("a", api.InboundPort));
        var port = FreePorts.Next();

        await web.Engine.Handover.OfferListenersAsync();
        await web.MustApplyAsync(s => s with
        {
            Outbound = s.Outbound.Add(new() { Name = "late", Address = "127.0.0.1", Port = port, Protocol = Model.Catalog.ServiceProtocol.Http, Cluster = "api.default.dc1" }),
        });
        var whileOffered = web.Engine.Describe().Listeners.Select(l => l.Name).ToList();
        await web.Engine.Handover.KeepListenersAsync();

        Assert.DoesNotContain("late", whileOffered);
        using var client = Sidecar.Client(port);
        Assert.Equal("ok", await client.GetStringAsync("/"));
    }

    [Fact]
    public async Task Drain_ActiveHttp11Client_GetsConnectionClose()
    {
        await using var app = await FakeApp.SayingAsync("ok");
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port);
        await using var web = await Sidecar.StartAsync(_certs, "web", time: _time);
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", Model.Catalog.ServiceProtocol.Http, ("a", api.InboundPort)));
        Assert.Equal("ok", await client.GetStringAsync("/"));

        var drained = web.Engine.DrainAsync(Limit);
        await Eventually.HoldsAsync("the client is told", async () =>
        {
            using var answer = await client.GetAsync("/");
            Assert.Equal("ok", await answer.Content.ReadAsStringAsync());
            return answer.Headers.ConnectionClose == true;
        });
        await FinishAsync(drained);
    }

    /// <summary>A peer opens one connection for many requests. Closed after the handshake, it would fail all of them, and not all may be sent again.</summary>
    [Fact]
    public async Task Drain_PeerInItsHandshake_GetsItsAnswer()
    {
        await using var app = await FakeApp.SayingAsync("ok");
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, time: _time);
        Task? drained = null;
        using var client = Sidecar.Client(api.InboundPort, h => h.ConnectCallback = async (_, cancellation) =>
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync("127.0.0.1", api.InboundPort, cancellation);
            await Eventually.HoldsAsync("the connection is accepted", () => Task.FromResult(api.Engine.Describe().Listeners.Single().Accepted == 1), cancellation: cancellation);
            drained = api.Engine.DrainAsync(Limit, CancellationToken.None);
            await Eventually.HoldsAsync("it drains", () => Task.FromResult(api.Engine.Describe().Draining), cancellation: cancellation);
            var tls = new SslStream(new NetworkStream(socket, ownsSocket: true));
            await tls.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions
                {
                    TargetHost = "api",
                    ApplicationProtocols = [SslApplicationProtocol.Http2],
                    ClientCertificateContext = _certs.Identity("web").Handshake,
                    RemoteCertificateValidationCallback = (_, _, _, _) => true,
                },
                cancellation);
            return tls;
        });
        using var request = new HttpRequestMessage(HttpMethod.Get, "/") { Version = HttpVersion.Version20, VersionPolicy = HttpVersionPolicy.RequestVersionExact };

        using var answer = await client.SendAsync(request);

        Assert.Equal("ok", await answer.Content.ReadAsStringAsync());
        await FinishAsync(drained!);
    }

    /// <summary>A drain polls for remaining connections.</summary>
    private async Task FinishAsync(Task drained)
    {
        await _time.AdvanceUntilAsync("it has drained", TimeSpan.FromMilliseconds(10), () => drained.IsCompleted);
        await drained;
    }

    [LibraryImport("libc", EntryPoint = "dup")]
    private static partial int Duplicate(int descriptor);
}
