using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Deployments;

public sealed class RestartTests
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    [Theory]
    [InlineData("raft")]
    [InlineData("etcd")]
    public async Task FirstServer_StoppedAndRestarted_NoRequestFails_AndADeadSidecarIsNoticed(string engine)
    {
        await using var mesh = await Deployment.CreateAsync();
        await mesh.StartServersAsync(engine);
        await mesh.StartWorkloadsAsync();
        await mesh.UntilServingAsync();

        var load = new Load(mesh.Web, pause: Pause);
        await using (load)
        {
            await mesh.StopAsync("s0", Signal.Terminate);
            await Deployment.UntilAsync("only s0 is known to be gone", async () =>
            {
                var passing = await mesh.CallAsync("s1", HttpMethod.Get, "/v1/health/service/consul?passing");
                Assert.Equal(["s1", "s2"], Deployment.Servers.Where(s => passing.Contains($"\"{s}\"", StringComparison.Ordinal)));
                Assert.Equal(["api0", "api1"], await mesh.PassingAsync("s1", "api"));
            });
            mesh.StartAgain("s0");
            await mesh.UntilServingAsync();
        }

        Assert.Empty(load.Failures);
        Assert.NotEqual(0, load.Total);
        await mesh.StopAsync("api0", Signal.Kill);
        await Deployment.UntilAsync("api0 is critical", async () => Assert.Equal(["api1"], await mesh.PassingAsync("s2", "api")));
        Assert.Equal("api1", await mesh.Web.GetStringAsync("/"));
    }

    /// <summary>In the orders of docs/registration.md: a 0.1.0 proxy does not survive failing over to a 0.1.0 server.</summary>
    [Theory]
    [Trait("Suite", "upgrade")]
    [InlineData("raft", "s2 s1 s0 api0 api1")]
    [InlineData("raft", "api0 api1 s2 s1 s0")]
    [InlineData("etcd", "s2 s1 s0 api0 api1")]
    public async Task RollingUpgrade_FromThePreviousRelease_EverythingServesAfterEachStep(string engine, string order)
    {
        var previous = Environment.GetEnvironmentVariable("PREVIOUS_DIST");
        Assert.SkipWhen(previous is null, "PREVIOUS_DIST does not name the dist/bin of the previous release");
        await using var mesh = await Deployment.CreateAsync();
        (var current, mesh.Hosts.Dist) = (mesh.Hosts.Dist, previous!);
        await mesh.StartServersAsync(engine, useNames: false);
        await mesh.StartWorkloadsAsync(useNames: false);
        await mesh.UntilServingAsync(onOwnNodes: false);

        mesh.Hosts.Dist = current;
        foreach (var unit in order.Split(' ').Append("web0"))
        {
            await mesh.StopAsync(unit, Signal.Terminate);
            mesh.StartAgain(unit);
            await mesh.UntilServingAsync(onOwnNodes: unit == "web0");
        }
    }
}
