using Konsul.Mesh.Model.Egress;

namespace Konsul.Mesh.Model.Tests.Egress;

public sealed class DestinationTests
{
    [Theory]
    [InlineData("PAY.example.com.", "Pay.Example.com")]
    [InlineData("a.b.example.com", "*.example.com")]
    [InlineData("a.eu.example.com", "*.eu.example.com")]
    [InlineData("example.com", null)]
    [InlineData("badexample.com", null)]
    [InlineData("a/.example.com", null)]
    [InlineData("*.example.com", null)]
    [InlineData("::ffff:192.0.2.1", "192.0.2.0/24")]
    [InlineData("192.0.2.200", "192.0.2.128/25")]
    [InlineData("[2001:DB8::1]", "2001:db8::/32")]
    [InlineData("198.51.100.1", null)]
    public void Find_Host_IsTheMostSpecificMatchOnItsPort(string host, string? expected)
    {
        var routes = "*.example.com *.eu.example.com Pay.Example.com 192.0.2.0/24 192.0.2.128/25 2001:db8::/32".Split(' ')
            .Select(address => new DestinationRoute(address, "", new([address], 443))).ToList();

        Assert.Equal(expected, DestinationRoute.Find(routes, ExternalHost.Normalize(host), 443)?.Service);
        Assert.Null(DestinationRoute.Find(routes, ExternalHost.Normalize(host), 80));
    }

    [Theory]
    [InlineData("h--1.a.example.com")]
    [InlineData("192.0.2.1")]
    [InlineData("2001:db8::")]
    public void Host_InAnSniOrAuthority_RoundTrips(string host)
    {
        Assert.Equal((host, "pay.default"), DestinationSni.Split(DestinationSni.For(host, "pay.default")!));
        Assert.Equal((host, 443), ExternalHost.Parse(ExternalHost.Authority(host, 443)));
    }

    [Fact]
    public void Split_MalformedName_IsNull() =>
        Assert.All(["", "pay.default", "h--99.a.b", "h---1.a.b", "h--0..b", "a--z-z-a.b"], name => Assert.Null(DestinationSni.Split(name)));
}
