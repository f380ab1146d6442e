using Konsul.Mesh.Releases;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>Sidecars of the previous release and of the current build in one mesh.</summary>
public sealed partial class SidecarUpgradeTests
{
    [Theory]
    [InlineData(PreviousRelease.First, "previous")]
    [InlineData(PreviousRelease.First, "current")]
    [InlineData(PreviousRelease.Second, "previous")]
    [InlineData(PreviousRelease.Second, "current")]
    [InlineData(PreviousRelease.Third, "previous")]
    [InlineData(PreviousRelease.Third, "current")]
    [InlineData(PreviousRelease.Fourth, "previous")]
    [InlineData(PreviousRelease.Fourth, "current")]
    [InlineData(PreviousRelease.Fifth, "previous")]
    [InlineData(PreviousRelease.Fifth, "current")]
    [InlineData(PreviousRelease.Sixth, "previous")]
    [InlineData(PreviousRelease.Sixth, "current")]
    public async Task OldAndNewSidecars_CallEachOtherAndExposeTheSameMetrics(string commit, string server)
    {
        var release = new PreviousRelease(commit);
        await using var cluster = await release.StartServersAsync(1);
        if (server == "current")
        {
            Assert.Equal(0, await cluster.StopAsync(0));
            await cluster.StartAgainAsync(0);
        }

        using var api = new AdminClient(cluster, 0);
        await SampleSidecar.SetProtocolAsync(api, "tcp");
        await using var mesh = new MixedSidecars(release, cluster.GrpcAddress(0));
        await mesh.StartAsync(api);
        foreach (var caller in MixedSidecars.Services)
        {
            await Eventually.HoldsAsync($"{caller} reaches its peer over TCP", async () =>
                (await mesh.CallOverTcpAsync(caller)).EndsWith(MixedSidecars.PeerOf(caller), StringComparison.Ordinal));
        }

        await SampleSidecar.SetProtocolAsync(api, "http");
        await mesh.AssertCallsFollowIntentionsAsync(api);
        using var jwt = new TestJwt();
        await WritePoliciesAsync(api, jwt);
        foreach (var caller in MixedSidecars.Services)
            await AssertPoliciesAsync(mesh, caller, jwt);

        var released = MetricNames.Parse(await mesh["old"].Admin.GetStringAsync("/metrics"));
        await MetricNames.AssertExposedAsync(released, () => mesh["new"].Admin.GetStringAsync("/metrics"));
        if (server == "current")
            await AssertNamespacesAreSafeAsync(release, api, mesh);
    }

    /// <summary>The oldest and the newest release. RecordedProxyTests opens the cache of each.</summary>
    [Theory]
    [InlineData(PreviousRelease.First)]
    [InlineData(PreviousRelease.Sixth)]
    public async Task Cache_OfThePreviousRelease_ServesWithoutAServer(string commit)
    {
        var release = new PreviousRelease(commit);
        await using var cluster = await release.StartServersAsync(1);
        using var api = new AdminClient(cluster, 0);
        using var jwt = new TestJwt();
        await SampleSidecar.SetProtocolAsync(api, "http");
        await using var mesh = new MixedSidecars(release, cluster.GrpcAddress(0));
        await mesh.StartAsync(api);
        await WritePoliciesAsync(api, jwt);
        foreach (var caller in MixedSidecars.Services)
            await AssertPoliciesAsync(mesh, caller, jwt);
        await SampleSidecar.WaitUntilCachedAsync(api, "old", mesh.CacheOf("old"));
        await cluster.KillAsync(0);
        var dump = await SampleSidecar.DumpForRestartAsync(mesh["old"].Admin);

        await mesh.UpgradeAsync("old");

        ApiDump.AssertContains(dump, await SampleSidecar.DumpAsync(mesh["old"].Admin));
        foreach (var caller in MixedSidecars.Services)
            await AssertPoliciesAsync(mesh, caller, jwt);
    }

    private static async Task WritePoliciesAsync(AdminClient api, TestJwt jwt)
    {
        foreach (var service in MixedSidecars.Services)
            await SampleSidecar.WritePoliciesAsync(api, jwt, service, MixedSidecars.PeerOf(service));
    }

    private static async Task AssertPoliciesAsync(MixedSidecars mesh, string caller, TestJwt jwt)
    {
        foreach (var (path, status) in SampleSidecar.Calls(jwt))
            await mesh.UntilAsync(caller, status, path);
    }
}
