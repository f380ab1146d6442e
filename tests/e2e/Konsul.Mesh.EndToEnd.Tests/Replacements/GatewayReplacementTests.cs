using Konsul.Mesh.EndToEnd.Tests.Soak;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Replacements;

/// <summary>A mesh gateway cannot ask for connections to move, and in the mode local its callers do not even dial it.</summary>
public sealed class GatewayReplacementTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task MeshGateways_StoppedOrInMaintenance_LoseNoCallAndDrainEarly(bool isPeered)
    {
        var run = new SoakRun(output);
        await using var replacer = await Replacer.CreateAsync(run, isPeered ? "peered-gateways" : "federated-gateways", isPeered);
        await replacer.StartAsync();

        // Both gateways of dc2, so that one of them has had each connection.
        await replacer.ReplaceAsync(new(Role.MeshGateway, "dc2", Successor.StartedBefore, IsAbrupt: false));
        await replacer.ReplaceAsync(new(Role.MeshGateway, "dc2", Successor.InPlace, IsAbrupt: false));
        await replacer.ReplaceAsync(new(Role.MeshGateway, "dc1", Successor.StartedAfter, IsAbrupt: false));
        await KillInMaintenanceAsync(replacer.Mesh, replacer.Mesh.All(Role.MeshGateway, "dc2")[0]);
        await replacer.JudgeAsync("maintenance");

        output.WriteLine(replacer.Summary);
        run.AssertNoViolation();
    }

    private static async Task KillInMaintenanceAsync(ReplacedMesh mesh, Machine gateway)
    {
        var id = $"border-{mesh.Hosts[gateway.Host].Address}-8443";
        await mesh.CallAsync(gateway.Datacenter, HttpMethod.Put, $"/v1/agent/service/maintenance/{id}?enable=true");
        await Task.Delay(TimeSpan.FromSeconds(8));
        mesh.Withdraw(gateway);
        await gateway.StopAsync(Machine.Gateway, Signal.Kill);
    }
}
