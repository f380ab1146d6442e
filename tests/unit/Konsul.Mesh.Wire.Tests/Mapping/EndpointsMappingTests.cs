using Google.Protobuf;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Wire.Tests.Mapping;

public sealed class EndpointsMappingTests
{
    [Fact]
    public void InstancesBehindGateways_RoundTrip_AndAnOlderProxySeesTheGateways()
    {
        var first = new Endpoint("a", "10.0.0.1", 21000, 3) { Gateways = "[2001:db8::1]:443 gw.example:8443" };
        Endpoint[] instances = [first, first with { Id = "b", Address = "10.0.0.2" }];

        var wire = EndpointsMapping.ToWire(instances);

        Assert.Null(EndpointsMapping.TryRead("api.default.dc2", wire.ToByteString(), out var read));
        Assert.Equal(instances, read!.Endpoints);
        Assert.Equal([("2001:db8::1", 443u), ("gw.example", 8443u)], wire.Endpoints_.Select(e => (e.Address, e.Port)));
    }
}
