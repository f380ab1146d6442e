using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;
using Endpoint = Konsul.Mesh.Model.Snapshots.Endpoint;

namespace Konsul.Mesh.Proxy.Core.Tests.Gateways;

/// <summary>An engine as a mesh gateway between the sidecars of "web" and "api".</summary>
public sealed class SniPassthroughTests : IAsyncLifetime
{
    private readonly CertFactory _certs = new();
    private Sidecar _gateway = null!;
    private Sidecar _web = null!;

    public async ValueTask InitializeAsync()
    {
        _gateway = await Sidecar.StartAsync(_certs, "border");
        _web = await Sidecar.StartAsync(_certs, "web");
    }

    public async ValueTask DisposeAsync()
    {
        await _web.DisposeAsync();
        await _gateway.DisposeAsync();
        _certs.Dispose();
    }

    [Fact]
    public async Task Request_ByTheGateway_IsStillBetweenTheTwoSidecars()
    {
        await using var app = await FakeApp.StartAsync(c => c.Response.WriteAsync(c.Request.Headers["x-forwarded-client-cert"].ToString()));
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http);
        await LeadAsync("api", api.InboundPort);
        using var client = Sidecar.Client(await _web.AddUpstreamAsync("api", ServiceProtocol.Http, ("g", _gateway.InboundPort)));

        Assert.EndsWith($"URI={_certs.Id("web")}", await client.GetStringAsync("/"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Request_ToAHeldInstanceThatIsTheLastOne_PassesTheGateway(bool namesTheInstance)
    {
        const string Name = "api.default.dc1";
        await using var app = await FakeApp.SayingAsync("held");
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http);
        await LeadAsync("api", api.InboundPort);
        var held = new Endpoint("s", "127.0.0.1", api.InboundPort, 1) { IsHeld = true, IsDirectOnly = true };
        await _gateway.MustApplyAsync(s => s with { Endpoints = s.Endpoints.SetItem(Name, [held]) });
        using var client = Sidecar.Client(await _web.AddUpstreamAsync("api", ServiceProtocol.Http, ("g", _gateway.InboundPort)));
        if (namesTheInstance)
        {
            var behind = held with { Gateways = $"127.0.0.1:{_gateway.InboundPort}" };
            await _web.MustApplyAsync(s => s with { Endpoints = s.Endpoints.SetItem(Name, [behind]) });
        }

        Assert.Equal("held", await client.GetStringAsync("/"));
    }

    [Fact]
    public async Task Tcp_ByTheGateway_EndsInOneDirectionAndGoesOnInTheOther()
    {
        using var echo = TcpEcho.Start();
        await using var api = await Sidecar.ForAppAsync(_certs, "api", echo.Port, ServiceProtocol.Tcp);
        await LeadAsync("api", api.InboundPort);
        using var client = new TcpClient("127.0.0.1", await _web.AddUpstreamAsync("api", ServiceProtocol.Tcp, ("g", _gateway.InboundPort)));

        await client.GetStream().WriteAsync("ping"u8.ToArray());

        Assert.Equal("ping", await TcpEcho.EndAsync(client));
    }

    [Fact]
    public async Task Tcp_FailedOverToAnotherDatacenter_IsLabeledAndLogged()
    {
        const string Primary = "api.default.dc1", Backup = "api.default.dc2";
        using var folder = new TemporaryFolder();
        using var echo = TcpEcho.Start();
        await using var api = await Sidecar.ForAppAsync(_certs, "api", echo.Port, ServiceProtocol.Tcp);
        await LeadAsync("api", api.InboundPort);
        const string Format = "%RESPONSE_FLAGS% %REQUESTED_SERVER_NAME%";
        var logs = new AccessLogsConfig { Enabled = true, Type = "file", Path = folder.File("log"), TextFormat = Format };
        await _gateway.MustApplyAsync(s => s with { Gateway = s.Gateway! with { AccessLogs = logs } });
        var port = await _web.AddUpstreamAsync("api", ServiceProtocol.Tcp, ("g", _gateway.InboundPort));
        await _web.MustApplyAsync(s => s with
        {
            Clusters = s.Clusters.SetItem(Backup, s.Clusters[Primary] with { Name = Backup, Datacenter = "dc2" })
                .SetItem(Primary, s.Clusters[Primary] with { Failover = [Backup], Sni = "unknown" }),
            Endpoints = s.Endpoints.SetItem(Backup, s.Endpoints[Primary]),
        });

        using var client = new TcpClient("127.0.0.1", port);
        await client.GetStream().WriteAsync("ping"u8.ToArray());

        Assert.Equal("ping", await TcpEcho.EndAsync(client));
        Assert.Contains("\"dc2\"", Assert.Single(_web.MetricLines("konsul_mesh_tcp_received_bytes_total")), StringComparison.Ordinal);
        await Eventually.TrueAsync(() => File.Exists(logs.Path) && File.ReadLines(logs.Path).Contains("NR unknown"), () => "no line");
    }

    [Fact]
    public async Task Connection_UnknownSni_IsClosedBeforeItsHandshake()
    {
        await LeadAsync("api", FreePorts.Next());
        using var client = Sidecar.Client(await _web.AddUpstreamAsync("payroll", ServiceProtocol.Http, ("g", _gateway.InboundPort)));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await client.GetAsync("/")).StatusCode);

        using var plain = new TcpClient("127.0.0.1", _gateway.InboundPort);
        await plain.GetStream().WriteAsync("GET / HTTP/1.1\r\n\r\n"u8.ToArray());

        Assert.Equal("", await TcpEcho.ReadToEndAsync(plain));
    }

    internal static Task LeadAsync(CertFactory certs, Sidecar gateway, string service, int port)
    {
        var name = $"{service}.default.dc1";
        var cluster = new Cluster
        {
            Name = name,
            Service = service,
            Datacenter = "dc1",
            Sni = ServiceSni.For(service, "default", "dc1", certs.TrustDomain),
            Identity = certs.Id(service),
            Protocol = ServiceProtocol.Tcp,
            ConnectTimeout = Eventually.DefaultTimeout,
            Outside = new OutsideRules(),
        };
        return gateway.MustApplyAsync(s => s with
        {
            Gateway = new() { Address = "127.0.0.1", Port = FreePorts.Next(), PassesOn = true, Outside = [name] },
            Clusters = ImmutableDictionary<string, Cluster>.Empty.Add(name, cluster),
            Endpoints = ImmutableDictionary<string, ImmutableArray<Endpoint>>.Empty.Add(name, [new Endpoint("s", "127.0.0.1", port, 1)]),
        });
    }

    private Task LeadAsync(string service, int port) => LeadAsync(_certs, _gateway, service, port);
}
