using Konsul.Mesh.Model.Chains;

namespace Konsul.Mesh.Model.Tests.Chains;

public sealed class ServiceHostAliasTests
{
    [Theory]
    [InlineData("api.service.default.ns.konsul", "api.service.konsul", "api.service.konsul", null)]
    [InlineData("api.service.default.ns.east.peer.consul", "api.service.east.peer.consul", "api.service.east.peer.consul", null)]
    [InlineData("api.service.dc1.konsul", "api.service.dc1.konsul", "api.service.konsul", "dc1")]
    [InlineData("api.service.dc1.dc.konsul", "api.service.dc1.konsul", "api.service.konsul", "dc1")]
    [InlineData("api.service.default.ns.dc1.dc.konsul", "api.service.dc1.konsul", "api.service.konsul", "dc1")]
    [InlineData("api.service.shop.ns.dc1.dc.konsul", "api.service.shop.ns.dc1.dc.konsul", "api.service.shop.ns.konsul", "dc1")]
    public void Of_NameWithDefaultsSpelledOut_GivesTheKeysOfItsRoute(string host, string shortest, string local, string? datacenter) =>
        Assert.Equal(new ServiceHostAlias(shortest, local, datacenter), ServiceHostAlias.Of(host));

    [Theory]
    [InlineData("api")]
    [InlineData("api.service.konsul")]
    [InlineData("api.service.shop.ns.konsul")]
    [InlineData("api.service.east.peer.konsul")]
    [InlineData("api.service.default.ns.example.com")]
    [InlineData("api.service.a.b.c.konsul")]
    public void Of_ShortestOrForeignName_IsNull(string host) => Assert.Null(ServiceHostAlias.Of(host));
}
