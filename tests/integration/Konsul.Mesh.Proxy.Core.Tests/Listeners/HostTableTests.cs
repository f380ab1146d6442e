using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Listeners;

public sealed class HostTableTests
{
    private static readonly Dictionary<string, string> Hosts = new[] { "shop.example.com", "*.example.com", "*.eu.example.com", "api.ingress.*", "api.ingress.dc1.*" }
        .ToDictionary(h => h);

    [Theory]
    [InlineData("shop.example.com", "shop.example.com")]
    [InlineData("x.example.com", "*.example.com")]
    [InlineData("a.b.example.com", "*.example.com")]
    [InlineData("x.eu.example.com", "*.eu.example.com")]
    [InlineData("api.ingress.konsul", "api.ingress.*")]
    [InlineData("api.ingress.dc2.konsul", "api.ingress.*")]
    [InlineData("api.ingress.dc1.konsul", "api.ingress.dc1.*")]
    [InlineData("example.com", null)]
    [InlineData("api.ingress", null)]
    [InlineData("", null)]
    [InlineData(".", null)]
    public void Find_Host_ReturnsTheMostSpecificMatch(string host, string? expected) =>
        Assert.Equal(expected, new HostTable<string>(Hosts).Find(host));

    [Fact]
    public void Find_HostWithThousandsOfLabels_MatchesNothingCheaply()
    {
        var host = string.Concat(Enumerable.Repeat("a.", 16_000)) + "example.com";

        var allocated = Allocated.By(() => Assert.Null(new HostTable<string>(Hosts).Find(host)));

        Assert.InRange(allocated, 0, 10_000);
    }

    [Theory]
    [InlineData("whatever")]
    [InlineData("")]
    [InlineData("*")]
    public void Find_WithACatchAll_UsesItForOtherHosts(string host) =>
        Assert.Equal("all", new HostTable<string>(new Dictionary<string, string> { ["*"] = "all", ["*.example.com"] = "some" }).Find(host));
}
