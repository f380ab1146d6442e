using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http1;
using Konsul.Mesh.Proxy.Core.Tests.Traffic;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;
using Endpoint = Konsul.Mesh.Model.Snapshots.Endpoint;

namespace Konsul.Mesh.Proxy.Core.Tests.Gateways;

/// <summary>An engine as a terminating gateway between the sidecar of "web" and a service "billing" that knows nothing of the mesh.</summary>
public sealed class TerminatingTests : IAsyncLifetime
{
    private readonly CertFactory _certs = new();
    private readonly CertFactory _public = new();
    private readonly TemporaryFolder _folder = new();
    private Sidecar _gateway = null!;
    private Sidecar _web = null!;

    private string Roots => Path.Combine(_folder.Path, "roots.pem");

    public async ValueTask InitializeAsync()
    {
        await File.WriteAllTextAsync(Roots, _public.Root.ExportCertificatePem());
        _gateway = await Sidecar.StartAsync(_certs, "way-out", outside: new ExternalIdentities(_certs));
        _web = await Sidecar.StartAsync(_certs, "web");
    }

    public async ValueTask DisposeAsync()
    {
        await _web.DisposeAsync();
        await _gateway.DisposeAsync();
        _folder.Dispose();
        _public.Dispose();
        _certs.Dispose();
    }

    [Fact]
    public async Task Request_ToAServiceWithTheRightCertificate_ArrivesUnderItsOwnName()
    {
        await using var billing = await OutsideAsync(_public, "localhost");
        using var client = await CallAsync(billing.Port, new OutsideRules { CaFile = Roots });

        using var answer = await client.GetAsync("/");
        var seen = await answer.Content.ReadAsStringAsync();

        Assert.Contains($"host: localhost:{billing.Port}", seen, StringComparison.Ordinal);
        Assert.DoesNotContain("x-forwarded-client-cert", seen, StringComparison.Ordinal);
        Assert.False(answer.Headers.Contains("x-konsul-response-flags"), "A service outside spoke as a sidecar.");
    }

    [Theory]
    [InlineData(ServiceProtocol.Http, true)]
    [InlineData(ServiceProtocol.Http, false)]
    [InlineData(ServiceProtocol.Tcp, true)]
    [InlineData(ServiceProtocol.Tcp, false)]
    public async Task Call_WhileTheGatewayReachesNoInstance_FailsOver(ServiceProtocol protocol, bool isListed)
    {
        const string Name = "billing.default.dc1";
        await using var app = await FakeApp.SayingAsync("backup");
        await using var backup = await Sidecar.ForAppAsync(_certs, "backup", app.Port, protocol);
        await OpenAsync(FreePorts.Closed, new OutsideRules(), protocol);
        await _gateway.SetEndpointsAsync("billing", isListed ? [("o", FreePorts.Closed)] : []);
        await _web.AddUpstreamAsync("backup", protocol, ("b", backup.InboundPort));
        using var client = Sidecar.Client(await _web.AddUpstreamAsync("billing", protocol, ("g", _gateway.InboundPort)));
        await _web.MustApplyAsync(
            s => s with { Clusters = s.Clusters.SetItem(Name, s.Clusters[Name] with { Failover = ["backup.default.dc1"] }) });

        using var response = await client.PostAsync("/", null);

        Assert.Equal("backup", await response.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task Post_AfterTheServiceClosedItsIdleConnection_UsesANewOne()
    {
        Socket? last = null;
        using var billing = RawApp.Start(async c =>
        {
            await c.ReadHeadAsync();
            await c.ReadAsync(4);
            last = c.Stream.Socket;
            await c.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
            await c.ReadToEndAsync();
        });
        using var client = await CallAsync(billing.Port, new OutsideRules());

        for (var i = 0; i < 5; i++)
        {
            using var body = new StringContent("body");
            using var response = await client.PostAsync("/", body);
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
            last!.Close();
        }
    }

    [Fact]
    public async Task HttpCheck_OfAnHttp1Service_ReachesIt()
    {
        const string Name = "billing.default.dc1";
        var asked = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var billing = await FakeApp.StartAsync(c =>
        {
            asked.TrySetResult(c.Request.Path);
            return Task.CompletedTask;
        });
        await OpenAsync(billing.Port, new OutsideRules(), ServiceProtocol.Http);
        var check = new ActiveHealthCheck { Kind = HealthCheckKind.Http, Target = "/up", Interval = TimeSpan.FromMilliseconds(100) };

        await _gateway.MustApplyAsync(s => s with { Clusters = s.Clusters.SetItem(Name, s.Clusters[Name] with { HealthCheck = check }) });

        Assert.Equal("/up", await asked.Task.WaitAsync(Eventually.DefaultTimeout));
    }

    [Theory]
    [InlineData("other.example.com", false, "the server certificate is not valid for localhost")]
    [InlineData("localhost", true, "the server certificate is not signed by the configured CA")]
    public async Task Request_ToAServiceWithAWrongCertificate_Gets503WithTheReason(string name, bool foreign, string reason)
    {
        await using var billing = await OutsideAsync(foreign ? _certs : _public, name);
        using var client = await CallAsync(billing.Port, new OutsideRules { CaFile = Roots });

        using var answer = await client.GetAsync("/");

        Assert.Equal(HttpStatusCode.ServiceUnavailable, answer.StatusCode);
        Assert.Contains(reason, await answer.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Request_WithAnExpectedName_GoesByThatNameAndNotByTheHosts()
    {
        await using var billing = await OutsideAsync(_public, "billing.example.com");
        using var client = await CallAsync(billing.Port, new OutsideRules { CaFile = Roots, Sni = "billing.example.com", KeepHost = true });

        Assert.Contains("host: 127.0.0.1:", await client.GetStringAsync("/"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Request_OfACallerThatTheServicesIntentionsDeny_Gets403()
    {
        await using var billing = await OutsideAsync(null, "");
        using var client = await CallAsync(billing.Port, new OutsideRules());
        Assert.Equal(HttpStatusCode.OK, (await client.GetAsync("/")).StatusCode);

        await _gateway.MustApplyAsync(s => s with { OutsideIntentions = Policies(IntentionAction.Deny) });
        using var denied = await client.GetAsync("/");

        Assert.Equal(HttpStatusCode.Forbidden, denied.StatusCode);
        Assert.Contains("web may not call billing", await denied.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        var (edge, stats) = await _gateway.EdgeAsync(s => s.Requests == 2);
        Assert.Equal((true, "web", "billing"), (edge.IsInbound, edge.Source, edge.Destination));
        Assert.InRange(stats.Denied, 1, 2);
    }

    [Fact]
    public async Task Tcp_ToAServiceOutside_IsCarriedAndCutWhenDenied()
    {
        using var echo = TcpEcho.Start();
        await OpenAsync(echo.Port, new OutsideRules(), ServiceProtocol.Tcp);
        using var client = new TcpClient("127.0.0.1", await _web.AddUpstreamAsync("billing", ServiceProtocol.Tcp, ("g", _gateway.InboundPort)));
        Assert.Equal("ping", await TcpEcho.RoundTripAsync(client, "ping"));

        await _gateway.MustApplyAsync(s => s with { OutsideIntentions = ImmutableDictionary<string, IntentionPolicy>.Empty });

        Assert.Equal("", await TcpEcho.ReadToEndAsync(client));
        var (edge, _) = await _gateway.EdgeAsync(s => s is { Connections: 2, Denied: 1, RequestBytes: 4 });
        Assert.Equal((true, "web", "billing"), (edge.IsInbound, edge.Source, edge.Destination));
    }

    [Fact]
    public async Task Handshake_ForAnUnlinkedService_IsRefused()
    {
        await using var billing = await OutsideAsync(null, "");
        await OpenAsync(billing.Port, new OutsideRules(), ServiceProtocol.Http);
        using var client = Sidecar.Client(await _web.AddUpstreamAsync("payroll", ServiceProtocol.Http, ("g", _gateway.InboundPort)));

        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await client.GetAsync("/")).StatusCode);
    }

    [Theory]
    [InlineData("billing", "front", false, HttpStatusCode.OK)]
    [InlineData("billing", "billing.virtual.konsul", true, HttpStatusCode.OK)]
    [InlineData("billing", "front", true, HttpStatusCode.ServiceUnavailable)]
    [InlineData("payroll", "billing", true, HttpStatusCode.ServiceUnavailable)]
    public async Task Request_WithTheDialedHostAsSni_ReachesOnlyTheServiceThatItExpects(
        string service, string host, bool linksPayroll, HttpStatusCode status)
    {
        await using var billing = await OutsideAsync(null, "");
        await OpenAsync(billing.Port, new OutsideRules(), ServiceProtocol.Http);
        if (linksPayroll)
        {
            await _gateway.AddUpstreamAsync("payroll", ServiceProtocol.Http);
            await _gateway.MustApplyAsync(s => s with { Gateway = s.Gateway! with { Outside = [.. s.Clusters.Keys] } });
        }

        using var client = Sidecar.Client(await _web.AddUpstreamAsync(service, ServiceProtocol.Http, ("g", _gateway.InboundPort)));
        var cluster = _web.Engine.Current.Clusters.Values.Single() with { Sni = host };
        await _web.MustApplyAsync(s => s with { Clusters = s.Clusters.SetItem(cluster.Name, cluster) });

        Assert.Equal(status, (await client.GetAsync("/")).StatusCode);
    }

    private static ImmutableDictionary<string, IntentionPolicy> Policies(IntentionAction action) =>
        ImmutableDictionary<string, IntentionPolicy>.Empty.Add("billing", Sidecar.Policy("billing", action));

    /// <summary>Uses plaintext if there is no CA.</summary>
    private static Task<FakeApp> OutsideAsync(CertFactory? authority, string name) => FakeApp.StartAsync(
        context =>
        {
            context.Response.Headers["x-konsul-response-flags"] = "UF";
            return context.Response.WriteAsync(string.Join('\n', context.Request.Headers.Select(h => $"{h.Key.ToLowerInvariant()}: {h.Value}")));
        },
        certificate: authority?.Leaf(authority.Id("any"), LeafPolicy.Default with { DnsNames = [name] }));

    private async Task<HttpClient> CallAsync(int port, OutsideRules rules)
    {
        await OpenAsync(port, rules, ServiceProtocol.Http);
        return Sidecar.Client(await _web.AddUpstreamAsync("billing", ServiceProtocol.Http, ("g", _gateway.InboundPort)));
    }

    private Task OpenAsync(int port, OutsideRules rules, ServiceProtocol protocol) => OpenAsync(_certs, _gateway, port, rules, protocol);

    /// <summary>Makes a gateway stand for "billing".</summary>
    internal static Task OpenAsync(CertFactory certs, Sidecar gateway, int port, OutsideRules rules, ServiceProtocol protocol)
    {
        const string name = "billing.default.dc1";
        var cluster = new Cluster
        {
            Name = name,
            Service = "billing",
            Datacenter = "dc1",
            Sni = ServiceSni.For("billing", "default", "dc1", certs.TrustDomain),
            Identity = certs.Id("billing"),
            Protocol = protocol,
            ConnectTimeout = Eventually.DefaultTimeout,
            Outside = rules,
        };
        return gateway.MustApplyAsync(s => s with
        {
            Gateway = new() { Address = "127.0.0.1", Port = FreePorts.Next(), Outside = [name] },
            Clusters = s.Clusters.SetItem(name, cluster),
            Endpoints = s.Endpoints.SetItem(name, [new Endpoint("o", "localhost", port, 1)]),
            OutsideIntentions = Policies(IntentionAction.Allow),
        });
    }
}
