using System.Net;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Outbound.Egress;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Settings.Tests.Egress;

public sealed class EgressTests : IAsyncDisposable
{
    private const string Site = OutsideHosts.Site;
    private const string Other = OutsideHosts.Other;
    private const string Closed = AppConnection.Closed;
    private const string DefaultDeny = "mesh mesh TransparentProxy.MeshDestinationsOnlyNamespaces: [default]";
    private const string DenyWeb = "service-intentions pay Sources: [{Name: web, Action: deny}]";

    private readonly EgressMesh _mesh = new();

    public ValueTask DisposeAsync() => _mesh.DisposeAsync();

    [Theory]
    [InlineData("pay.site.test", "tcp")]
    [InlineData("*.site.test", "''")]
    public async Task Tls_ToAnotherAddress_ReachesTheHostThatTheGatewayResolves(string address, string protocol)
    {
        await _mesh.ApplyAsync($"{Pay(address, protocol)}; {DefaultDeny}");

        Assert.Equal("site ping", await _mesh.Dial(Other).TlsAsync("PAY.site.test"));
        Assert.Equal(Closed, await _mesh.Dial(Site).TlsAsync("paysite.test"));
        Assert.DoesNotContain("other", _mesh.Hosts.Accepted);
    }

    [Fact]
    public async Task Tls_HelloAfterThePassthroughBegan_GoesToTheDestination()
    {
        await _mesh.ApplyAsync(Pay("*.site.test"));
        var slow = _mesh.Dial(Other);
        await Eventually.TrueAsync(() => !_mesh.Hosts.Accepted.IsEmpty, () => "no connection");

        Assert.Equal("site ping", await slow.TlsAsync("a.site.test"));
    }

    [Fact]
    public async Task Tls_LateHelloAtTheAddressOfAnotherDestination_GoesToTheNamedOne()
    {
        await _mesh.ApplyAsync(
            $"{Pay("site.test")}; service-defaults pay Destination.Port: 443; {DefaultDeny};"
            + "service-defaults cdn Destination: {Addresses: [*.cdn.test], Port: 443}");
        var pooled = _mesh.Dial(Site, port: 443);
        await Task.Delay(1500, TestContext.Current.CancellationToken);

        Assert.Equal("site ping", await pooled.TlsAsync("a.cdn.test"));
    }

    [Fact]
    public async Task Http_RoutedToAMeshService_HasNoInternalHeader()
    {
        await _mesh.ApplyAsync(
            $"proxy-defaults global Config.protocol: http; {Pay("site.test")};"
            + "service-router pay Routes: [{Destination: {Service: web, Namespace: shop}}]");

        Assert.Equal("local site.test", await _mesh.Dial(Site).GetAsync("site.test"));
        Assert.DoesNotContain(_mesh.Hosts.Headers, header => header.Contains("original", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("http")]
    [InlineData("''")]
    public async Task Http_OnOneConnection_IsRoutedByEachHost(string protocol)
    {
        await _mesh.ApplyAsync(Pay("*.site.test", protocol));
        var app = _mesh.Dial(Other);

        Assert.Equal("site a.site.test", await app.GetAsync("a.site.test"));
        Assert.Equal("other other.site.test", await app.GetAsync("other.site.test:1"));
        Assert.Equal("421", await app.GetAsync("other.test"));
        Assert.DoesNotContain(_mesh.Hosts.Headers, header => header.StartsWith("x-", StringComparison.OrdinalIgnoreCase));
    }

    [Fact]
    public async Task Http2_UnderDefaultDeny_IsRoutedByAuthority()
    {
        await _mesh.ApplyAsync($"{Pay("*.site.test", "http")}; {DefaultDeny}");
        using var handler = new SocketsHttpHandler { UseProxy = false, ConnectCallback = (_, _) => new(_mesh.Dial(Other).Stream) };
        using var client = new HttpClient(handler);
        (client.DefaultRequestVersion, client.DefaultVersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);

        Assert.Equal("site a.site.test\n", await client.GetStringAsync("http://a.site.test", TestContext.Current.CancellationToken));
    }

    [Theory]
    [InlineData("site.test")]
    [InlineData("127.0.0.2/32")]
    public async Task Http_WithRoutesAndL7Intentions_FollowsThem(string address)
    {
        await _mesh.ApplyAsync(
            $"{Pay(address, "http")}; service-router pay Routes: [{{Destination.RequestHeaders.Set.k: v}}];"
            + "service-intentions pay Sources: [{Name: web, Permissions: [{Action: deny, HTTP.PathPrefix: /admin}]}]");
        var app = _mesh.Dial(Site);

        Assert.Equal(["site site.test", "403"], [await app.GetAsync("site.test"), await app.GetAsync("site.test", "/admin")]);
        Assert.Contains("k: v", _mesh.Hosts.Headers);
    }

    [Theory]
    [InlineData("db.test", "tcp")]
    [InlineData("missing.test, db.test", "''")]
    [InlineData(Site, "''")]
    [InlineData("127.0.0.2/31", "tcp")]
    public async Task Tcp_ServerSpeaksFirst_GreetsASilentClient(string address, string protocol)
    {
        _mesh.Hosts.SpeaksFirst = true;
        await _mesh.ApplyAsync($"{Pay(address, protocol)}; {DefaultDeny}");
        var app = _mesh.Dial(Site);

        Assert.Equal(["site", "site ping"], [await app.ReadAsync(), await app.SendAsync("ping")]);
    }

    [Fact]
    public async Task Passthrough_ServerSpeaksFirstOnADestinationsPort_GreetsASilentClient()
    {
        _mesh.Hosts.SpeaksFirst = true;
        await _mesh.ApplyAsync(Pay("db.test"));
        var app = _mesh.Dial(Other);

        Assert.Equal(["other", "other ping"], [await app.ReadAsync(), await app.SendAsync("ping")]);
    }

    [Theory]
    [InlineData("tcp")]
    [InlineData("''")]
    public async Task Gateway_AskedForAHostOutsideTheDestination_Refuses(string protocol)
    {
        await _mesh.ApplyAsync(Pay("site.test", protocol));

        Assert.Equal("site ping", await (await _mesh.DialGatewayAsync("site.test")).TlsAsync("site.test"));
        Assert.Equal(Closed, await (await _mesh.DialGatewayAsync("site.test")).TlsAsync("neighbor.test"));
        Assert.Matches("closed|421", await (await _mesh.DialGatewayAsync("site.test")).GetAsync("other.test"));
        Assert.Equal(Closed, await (await _mesh.DialGatewayAsync("other.test")).SendAsync("ping"));
        Assert.Equal(Closed, await (await _mesh.DialGatewayAsync(Other)).SendAsync("ping"));
        Assert.DoesNotContain("other", _mesh.Hosts.Accepted);
    }

    [Fact]
    public async Task Gateway_OriginalAddressOutsideTheDestination_Refuses()
    {
        await _mesh.ApplyAsync(Pay(Site, "http"));

        Assert.Equal("421", await _mesh.DialUpstream().GetAsync($"other.test\r\nx-konsul-original-address: {Other}"));
    }

    [Fact]
    public async Task Gateway_HostIsLoopback_RefusesIt()
    {
        await _mesh.ApplyAsync(Pay("*.site.test, 127.0.0.1/32"));

        Assert.Equal(Closed, await _mesh.Dial(Site).TlsAsync("local.site.test"));
        Assert.Equal("503", await _mesh.Dial(Site).GetAsync("local.site.test"));
        Assert.Equal(Closed, await _mesh.Dial(OutsideHosts.Local).SendAsync("ping"));
        Assert.DoesNotContain("local", _mesh.Hosts.Accepted);
    }

    [Theory]
    [InlineData("127.8.8.8 0.0.0.0 169.254.1.1 :: ::1 fe80::1 ::ffff:127.0.0.1 64:ff9b::a9fe:101", true)]
    [InlineData("10.0.0.1 192.0.2.1 2001:db8::1", false)]
    public void IsLocal_ByDefault_CoversLoopbackAndLinkLocal(string addresses, bool expected) =>
        Assert.All(addresses.Split(' '), a => Assert.Equal(expected, new ProxyEngineOptions().Network.IsLocal(IPAddress.Parse(a))));

    [Fact]
    public async Task Wildcard_OneHostIsDown_OthersSucceed()
    {
        await _mesh.ApplyAsync(Pay("*.site.test"));
        for (var i = 0; i < 8; i++)
        {
            Assert.Equal(Closed, await _mesh.Dial(Site).TlsAsync("missing.site.test"));
            Assert.Equal("503", await _mesh.Dial(Site).GetAsync("missing.site.test"));
        }

        Assert.Equal("site ping", await _mesh.Dial(Other).TlsAsync("a.site.test"));
        Assert.Equal("site a.site.test", await _mesh.Dial(Other).GetAsync("a.site.test"));
    }

    [Fact]
    public async Task Upstream_ToADestinationWithOneHost_ReachesItWithTlsOrigination()
    {
        await _mesh.ApplyAsync($"{Pay("site.test")}; terminating-gateway egress Services: [{{CAFile: $caFile}}]");

        Assert.Equal("site site.test", await _mesh.DialUpstream().GetAsync("other.test"));
        Assert.Equal("site ping", await _mesh.DialUpstream().SendAsync("ping"));
    }

    [Theory]
    [InlineData(DenyWeb)]
    [InlineData("service-defaults pay Destination: {Addresses: [other.test], Port: $port}")]
    [InlineData("terminating-gateway egress Services: [{Name: unrelated}]")]
    public async Task Withdrawal_EndsOpenCalls(string change)
    {
        await _mesh.ApplyAsync($"{Pay("site.test")}; {DefaultDeny}");
        var (tls, http) = (_mesh.Dial(Site), _mesh.Dial(Site));
        Assert.Equal(["site ping", "site site.test"], [await tls.TlsAsync("site.test"), await http.GetAsync("site.test", "/hold")]);

        await _mesh.ApplyAsync(change);

        Assert.Equal([Closed, Closed], [await tls.ReadAsync(), await http.ReadAsync()]);
        Assert.Equal(Closed, await _mesh.Dial(Site).TlsAsync("site.test"));
    }

    [Fact]
    public async Task DefaultDeny_ForOneNamespace_EndsOnlyItsPassthrough()
    {
        await _mesh.ApplyAsync(Pay("site.test"));
        var (own, foreign) = (_mesh.Dial(Other), _mesh.Dial(Other, "shop/web"));
        Assert.Equal(["other 1", "other 1"], [await own.SendAsync("1"), await foreign.SendAsync("1")]);

        await _mesh.ApplyAsync(DefaultDeny);

        Assert.Equal([Closed, Closed], [await own.ReadAsync(), await _mesh.Dial(Other).SendAsync("2")]);
        Assert.Equal("other 2", await foreign.SendAsync("2"));
    }

    [Fact]
    public async Task Destination_OfATenant_CapturesOtherNamespacesOnlyOnceShared()
    {
        await _mesh.ApplyAsync(
            $"{Pay("unrelated.test")}; service-defaults shop/all Destination: {{Addresses: [*.test], Port: $port}};"
            + "service-intentions shop/all Sources: [{Name: web, Namespace: default, Action: allow}]");
        Assert.Equal("other ping", await _mesh.Dial(Other, "shop/web").TlsAsync("site.test"));

        await _mesh.ApplyAsync("terminating-gateway egress Services: [{Name: *, Namespace: shop}]");
        Assert.Equal("site ping", await _mesh.Dial(Other, "shop/web").TlsAsync("site.test"));
        Assert.Equal("other ping", await _mesh.Dial(Other).TlsAsync("site.test"));

        await _mesh.ApplyAsync("mesh mesh TransparentProxy.SharedDestinationNamespaces: [shop]");
        Assert.Equal("site ping", await _mesh.Dial(Other).TlsAsync("site.test"));
    }

    [Fact]
    public async Task Destination_ThatCoversAMeshService_DoesNotCaptureIt()
    {
        await _mesh.ApplyAsync(DefaultDeny);
        _mesh.Apply(new AssignManualAddresses { Service = "shop/web", Addresses = [Other] });
        await _mesh.ApplyAsync(Pay($"site.test, {Other}"));

        Assert.Equal("local site.test", await _mesh.Dial(Other).GetAsync("site.test"));
    }

    [Fact]
    public async Task Destination_ThatDeniesTheCaller_YieldsOnlyToAnEqualOneThatAllowsIt()
    {
        await _mesh.ApplyAsync($"{Pay("site.test")}; {DenyWeb}");
        Assert.Equal("403", await _mesh.Dial(Other).GetAsync("site.test"));

        await _mesh.ApplyAsync("service-defaults second Destination: {Addresses: [site.test], Port: $port}");
        Assert.Equal("site site.test", await _mesh.Dial(Other).GetAsync("site.test"));
    }

    [Fact]
    public async Task Passthrough_ToManyHosts_IsReportedWithBoundedCardinality()
    {
        const int Count = PassthroughTraffic.MaxHosts + 5;
        await _mesh.ApplyAsync("terminating-gateway egress Services: [{Name: *}]");
        Assert.Equal("site ping", await _mesh.Dial(Site).TlsAsync("tls.test"));
        Assert.Equal("site ping", await _mesh.Dial(Site).SendAsync("ping"));
        for (var i = 2; i < Count; i++) Assert.Equal($"site h{i}.test", await _mesh.Dial(Site).GetAsync($"h{i}.test"));

        var (engine, metrics, _) = _mesh.Proxies["web"];
        var edges = engine.CollectTraffic().Edges.Where(e => e.Key.Source == "web").ToDictionary(e => e.Key.Destination, e => e.Value.Open);

        Assert.Equal((PassthroughTraffic.MaxHosts + 1, 5L), (edges.Count, edges[ExternalHost.Overflow]));
        Assert.All(["tls.test", Site, "h2.test"], host => Assert.Equal(1, edges[$"{host}:{_mesh.Hosts.Port}"]));
        var opened = Assert.Single(metrics.Read(), m => m.Name.Contains("opened", StringComparison.Ordinal));
        Assert.Equal(Count, opened.Value);
    }

    private static string Pay(string addresses, string protocol = "''") =>
        $"service-defaults pay Protocol: {protocol}, Destination: {{Addresses: [{addresses}], Port: $port}};"
        + "terminating-gateway egress Services: [{Name: *}]";
}
