using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.Dns.Tests.Answers;

public sealed class NamespaceResolverTests
{
    private readonly DnsFixture _dns = new();

    public NamespaceResolverTests()
    {
        _dns.Node("n1", "10.0.0.1");
        _dns.Do(new AssignVirtualAddresses());
        _dns.Service("api", "n1", 80, "10.1.0.1");
        _dns.Service("api", "n1", 81, "10.2.0.1", tags: ["v1"], change: i => i.InNamespace("prod"));
        _dns.Service("api", "n1", 82, "10.3.0.1", change: i => i.InNamespace("ingress"));
        _dns.Service("prod/api", "n1", 83, "10.4.0.1", id: "slash");
        _dns.Service("api-sidecar-proxy", "n1", 21000, "10.2.0.2", change: i => (i with
        {
            Kind = ServiceKind.ConnectProxy,
            Proxy = new ProxyRegistration { DestinationServiceName = "api" },
        }).InNamespace("prod"));
        _dns.Service("door", "n1", 443, "10.6.0.1", change: i => i with { Kind = ServiceKind.IngressGateway, Proxy = new() });
        _dns.Do(new SetConfigEntry
        {
            Entry = new IngressGateway
            {
                Name = "door",
                Listeners = [new() { Port = 80, Protocol = "http", Services = [new() { Name = "prod/*" }] }],
            },
        });
    }

    [Theory]
    [InlineData("api.service.konsul", "10.1.0.1")]
    [InlineData("api.service.prod.ns.konsul", "10.2.0.1")]
    [InlineData("v1.API.service.PROD.ns.default.ap.dc1.dc.consul", "10.2.0.1")]
    [InlineData("api.service.prod.dc1.konsul", "10.2.0.1")]
    [InlineData("api.service.ingress.ns.konsul", "10.3.0.1")]
    [InlineData("prod/api.service.konsul", "10.4.0.1")]
    [InlineData("api.connect.prod.ns.konsul", "10.2.0.2")]
    [InlineData("api.ingress.prod.ns.konsul", "10.6.0.1")]
    [InlineData("api.connect.konsul", "")]
    [InlineData("prod/api.connect.konsul", "")]
    [InlineData("api.ingress.konsul", "")]
    [InlineData("api.virtual.konsul", "")]
    [InlineData("api.service.staging.ns.konsul", "")]
    [InlineData("n1.node.prod.ns.konsul", "")]
    public void A_Name_ResolvesInItsNamespaceOnly(string name, string address)
    {
        var reply = _dns.Query(name, Message.A);

        Assert.Equal((address.Length == 0 ? 3 : 0, address), (reply.Code, string.Join(' ', reply.Sorted)));
    }

    [Fact]
    public void VirtualSrvAndPtr_OfANamespacedService_NameItsInstance()
    {
        Assert.Equal([$"{_dns.Store.View.Catalog.VirtualAddress("prod/api")}"], _dns.Query("api.virtual.prod.ns.konsul", Message.A).Sorted);
        Assert.EndsWith(
            "81 0a020001.addr.dc1.konsul.", Assert.Single(_dns.Query("_api._tcp.prod.ns.konsul", Message.Srv).Sorted),
            StringComparison.Ordinal);
        Assert.Equal(["api.service.prod.ns.konsul."], _dns.Query("1.0.2.10.in-addr.arpa", Message.Ptr).Sorted);
    }
}
