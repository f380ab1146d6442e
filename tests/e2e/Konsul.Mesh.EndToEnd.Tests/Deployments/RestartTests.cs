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
}
