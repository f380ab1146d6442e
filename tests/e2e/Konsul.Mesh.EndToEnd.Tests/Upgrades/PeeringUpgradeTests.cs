using Konsul.Mesh.Releases;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>Two peered meshes of the previous release are upgraded one after the other, without a new token.</summary>
public sealed class PeeringUpgradeTests
{
    [Theory]
    [InlineData("dialer acceptor")]
    [InlineData("acceptor dialer")]
    public async Task RollingUpgrade_FromThePreviousRelease_ServicesCrossBothWaysAfterEachStep(string order)
    {
        await using var dialerCluster = await PreviousRelease.StartServersAsync(1);
        await using var acceptorCluster = await PreviousRelease.StartServersAsync(1);
        using AdminClient dialerApi = new(dialerCluster, 0), acceptorApi = new(acceptorCluster, 0);
        var dialer = new SamplePeering.Side("dialer", dialerApi, dialerCluster.GrpcAddress(0));
        var acceptor = new SamplePeering.Side("acceptor", acceptorApi, acceptorCluster.GrpcAddress(0));
        await SamplePeering.EstablishAsync(dialer, acceptor);
        await SamplePeering.ExportAllAsync(dialer, acceptor);
        await SamplePeering.ExportAllAsync(acceptor, dialer);

        foreach (var side in order.Split(' '))
        {
            var cluster = side == dialer.Name ? dialerCluster : acceptorCluster;
            Assert.Equal(0, await cluster.StopAsync(0));
            await cluster.StartAgainAsync(0);

            await SamplePeering.AssertNewServiceCrossesAsync(dialer, acceptor, $"after-{side}");
            await SamplePeering.AssertNewServiceCrossesAsync(acceptor, dialer, $"after-{side}");
        }
    }
}
