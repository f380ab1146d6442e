using Google.Protobuf;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Wire.Tests.Mapping;

/// <summary>Servers of 0.5.0 and the caches of proxies hold a second form of a rule with an edge policy, which must be read too.</summary>
public sealed class EdgeMappingTests
{
    private static readonly EdgePolicy Allowlist = new() { AllowedSources = ["10.0.0.0/8"] };
    private static readonly RouteRule Forward = new() { Shares = [new RouteShare("api", RouteShare.Whole)] };

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void Rule_InsideAnyNumberOfStandIns_IsReadWithItsPolicy(int standIns)
    {
        var wire = RouteTableMapping.ToWire(new RouteTable("api", [Forward with { Edge = Allowlist }]));
        Assert.Null(wire.Rules[0].Guarded);
        for (var i = 0; i < standIns; i++)
        {
            wire.Rules[0] = new V1.RouteRule { Response = new() { Status = 503 }, Guarded = wire.Rules[0] };
        }

        Assert.Null(RouteTableMapping.TryRead("api", wire.ToByteString(), out var table));

        Assert.Equal(("api", "10.0.0.0/8"), (table!.Rules[0].Shares[0].Cluster, table.Rules[0].Edge!.AllowedSources[0]));
    }

    [Fact]
    public void Ports_WithEdgePolicies_AreSentOnceAndWhole()
    {
        EdgePolicy password = new() { BasicAuth = new() { UserFile = "/users" } };
        IngressHost[] hosts = [new("open", "api"), new("office", "api") { Edge = Allowlist }, new("staff", "api") { Edge = password }];
        IngressPort port = new(1, ServiceProtocol.Http, null, [.. hosts]);

        var gateway = GatewayMapping.ToWire(new Gateway { Address = "0.0.0.0", Ingress = [port] }, "edge").Gateway;

        Assert.Equal(["open", "office", "staff"], gateway.Ingress.Single().Hosts.Select(host => host.Host));
        Assert.Empty(gateway.EdgeIngress.Concat(gateway.BasicAuthIngress));
    }
}
