using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Wire.Tests.Mapping;

/// <summary>A proxy of an earlier release reads only the older fields, and they must not admit what it cannot check.</summary>
public sealed class EdgeMappingTests
{
    private static readonly EdgePolicy Allowlist = new() { AllowedSources = ["10.0.0.0/8"] };
    private static readonly RouteRule Forward = new() { Shares = [new RouteShare("api", RouteShare.Whole)] };

    [Fact]
    public void Rule_ThatAnOlderProxyCannotEnforce_IsA503ForIt()
    {
        RouteRule[] rules =
        [
            Forward with { Edge = Allowlist },
            Forward with { Edge = new() { Authorizer = new() { Service = "login" } } },
            Forward with { RegexRewrite = new() { Pattern = "/a", Substitution = "/b" } },
            Forward with { OriginatesTls = true },
            Forward with { Edge = new() { Compress = true, MaxRequestBytes = 1 } },
        ];

        var wire = RouteTableMapping.ToWire(new RouteTable("api", [.. rules]));

        Assert.Equal([503u, 503u, 503u, 503u, null], wire.Rules.Select(rule => rule.Response?.Status));
        Assert.All(wire.Rules.SkipLast(1), rule => Assert.NotNull(rule.Guarded.Forward));
    }

    [Fact]
    public void BasicAuth_IsRefusedByProxiesWithAndWithoutTheFeatureEdge()
    {
        EdgePolicy password = new() { BasicAuth = new() { UserFile = "/users" } };
        IngressHost[] hosts = [new("open", "api"), new("office", "api") { Edge = Allowlist }, new("staff", "api") { Edge = password }];
        IngressPort[] ports = [new(1, ServiceProtocol.Http, null, [.. hosts]), new(2, ServiceProtocol.Http, null, [hosts[2]])];

        var rule = RouteTableMapping.ToWire(new RouteTable("api", [Forward with { Edge = password }])).Rules.Single();
        var gateway = GatewayMapping.ToWire(new Gateway { Address = "0.0.0.0", Ingress = [.. ports] }, "edge").Gateway;

        Assert.Equal((503u, 503u), (rule.Response.Status, rule.Guarded.Response.Status));
        Assert.Equal(["open"], gateway.Ingress.Single().Hosts.Select(host => host.Host));
        Assert.Equal(["open", "office"], gateway.EdgeIngress.Single().Hosts.Select(host => host.Host));
        Assert.Equal([3, 1], gateway.BasicAuthIngress.Select(port => port.Hosts.Count));
    }

    [Fact]
    public void PortsAndHosts_ThatAnOlderProxyCannotProtect_AreMissingForIt()
    {
        IngressHost any = new("*", "api");
        IngressPort[] ports =
        [
            new(1, ServiceProtocol.Http, null, [any]),
            new(2, ServiceProtocol.Http, null, [new("open.test", "api"), new("office.test", "admin") { Edge = Allowlist }]),
            new(3, ServiceProtocol.Tcp, null, [any with { Edge = Allowlist }]),
            new(4, ServiceProtocol.Http, new() { Enabled = true, ClientCaFile = "/ca" }, [any]),
            new(5, ServiceProtocol.Http, null, [any]) { Listeners = [new() { Name = "l", ClientCaFile = "/ca" }] },
            new(6, ServiceProtocol.Tcp, null, [any]) { Listeners = [new() { Name = "l", Protocol = "tls" }] },
        ];

        var wire = GatewayMapping.ToWire(new Gateway { Address = "0.0.0.0", Ingress = [.. ports] }, "edge").Gateway;

        Assert.Equal([(1u, "*"), (2u, "open.test")], wire.Ingress.Select(port => (port.Port, port.Hosts.Single().Host)));
        Assert.Equal([2u, 3u, 4u, 5u, 6u], wire.EdgeIngress.Select(port => port.Port));
    }
}
