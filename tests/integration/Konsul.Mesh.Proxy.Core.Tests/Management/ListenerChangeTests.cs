using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;

namespace Konsul.Mesh.Proxy.Core.Tests.Management;

public sealed class ListenerChangeTests
{
    private readonly CertFactory _certs = new();

    [Fact]
    public async Task UpstreamPort_BecomesTheInboundPort_ServesPeersAndNoPlaintext()
    {
        await using var app = await FakeApp.SayingAsync("api");
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        var port = FreePorts.Next();
        await api.AddUpstreamAsync("db", ServiceProtocol.Http);
        await api.MustApplyAsync(s => s with { Outbound = [s.Outbound[0] with { Port = port }] });

        await api.MustApplyAsync(s => s with { Inbound = s.Inbound! with { Port = port }, Outbound = [] });

        using var plaintext = Sidecar.Client(port);
        await Assert.ThrowsAsync<HttpRequestException>(() => plaintext.GetAsync("/"));
        using var meshed = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", port)));
        Assert.Equal("api", await meshed.GetStringAsync("/"));
    }

    [Fact]
    public async Task InboundPort_BecomesAnUpstreamPort_ServesTheApp()
    {
        await using var app = await FakeApp.SayingAsync("api");
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port);
        await using var web = await Sidecar.ForAppAsync(_certs, "web", FreePorts.Closed);
        var port = FreePorts.Next();
        await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort));
        await web.MustApplyAsync(s => s with { Inbound = s.Inbound! with { Port = port } });

        await web.MustApplyAsync(s => s with { Inbound = null, Outbound = [s.Outbound[0] with { Port = port }] });

        using var client = Sidecar.Client(port);
        Assert.Equal("api", await client.GetStringAsync("/"));
    }

    [Fact]
    public async Task Snapshot_DuringADrain_DoesNotOpenAnExposedPortThatWasTaken()
    {
        await using var api = await Sidecar.ForAppAsync(_certs, "api", FreePorts.Closed);
        var port = FreePorts.Next();
        using var occupant = new TcpListener(IPAddress.Loopback, port);
        occupant.Start();
        var health = new ExposePath { ListenerPort = port, Path = "/health", LocalPathPort = FreePorts.Closed };
        await api.MustApplyAsync(s => s with { Inbound = s.Inbound! with { Exposed = [health], Capture = new(15001, false) } });
        await api.Engine.DrainAsync(TimeSpan.FromMinutes(1));
        occupant.Stop();

        await api.MustApplyAsync(s => s);

        Assert.DoesNotContain(api.Engine.DescribeListeners(), listener => listener.Port == port);
    }
}
