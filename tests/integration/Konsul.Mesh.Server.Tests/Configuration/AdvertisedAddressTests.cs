using System.Net;
using Konsul.Mesh.Server.Configuration;

namespace Konsul.Mesh.Server.Tests.Configuration;

public sealed class AdvertisedAddressTests
{
    [Theory]
    [InlineData("::", "fe80::1 fd00::5", "fd00::5")]
    [InlineData("::", "169.254.172.2 fe80::1 fd00::5", "fd00::5")]
    [InlineData("::", "fd00::5 10.0.0.5", "10.0.0.5")]
    [InlineData("::", "fe80::1 169.254.172.2", "169.254.172.2")]
    [InlineData("::", "fe80::1", "127.0.0.1")]
    [InlineData("0.0.0.0", "fd00::5 10.0.0.5", "10.0.0.5")]
    [InlineData("0.0.0.0", "fd00::5", "127.0.0.1")]
    public void Choose_Wildcard_IsAnAddressThatReachesTheListener(string wildcard, string assigned, string advertised)
    {
        var addresses = assigned.Split(' ').Select(IPAddress.Parse).ToList();

        var chosen = AdvertisedAddress.Choose(IPAddress.Parse(wildcard), addresses);

        Assert.Equal(IPAddress.Parse(advertised), chosen);
    }

    [Theory]
    [InlineData("127.0.0.1", "192.0.2.1", "192.0.2.1")]
    [InlineData("192.0.2.2", "192.0.2.1", "192.0.2.2")]
    [InlineData("127.0.0.2", "127.0.0.1", "127.0.0.2")]
    public void OfNode_IsOnLoopback_OnlyIfTheGrpcPortIsToo(string http, string grpc, string advertised)
    {
        var settings = new ServerSettings
        {
            NodeName = "s1",
            DataDirectory = "data",
            KekFile = "data.kek",
            Http = new(http, 8500),
            Grpc = new(grpc, 8503),
        };

        var identity = ServerIdentity.Of(settings);

        Assert.Equal((advertised, http), (identity.Address, identity.HttpHost));
    }
}
