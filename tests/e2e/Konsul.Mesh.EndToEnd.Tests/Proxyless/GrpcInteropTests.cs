using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Proxyless;

/// <summary>grpc-go's own interoperability client and server, with proxies between them.</summary>
public sealed class GrpcInteropTests
{
    private static readonly string Folder = Path.Combine(Programs.Root, "artifacts", "grpc-apps");

    /// <summary>All cases that need no credentials, xDS or load balancer.</summary>
    private static readonly string[] Cases =
    [
        "empty_unary", "large_unary", "client_streaming", "server_streaming", "ping_pong", "empty_stream", "timeout_on_sleeping_server",
        "cancel_after_begin", "cancel_after_first_response", "status_code_and_message", "special_status_message", "custom_metadata",
        "unimplemented_method", "unimplemented_service",
    ];

    /// <param name="idleTimeout">A route's idle timeout sends requests down the general path.</param>
    [Theory]
    [InlineData("fast", "0s")]
    [InlineData("fast", "1m")]
    [InlineData("pipeline", "0s")]
    public async Task InteropCases_ThroughSidecarsAndAnIngress_Pass(string lane, string idleTimeout)
    {
        Assert.SkipWhen(GrpcAppProcess.WhyNotGo() is not null, GrpcAppProcess.WhyNotGo() ?? "");
        await using var mesh = await MeshHarness.StartAsync();
        var (app, upstream, ingress) = (FreePorts.Next(), FreePorts.Next(), FreePorts.Next());
        mesh.Keep(ProgramProcess.Start("interop server", Path.Combine(Folder, "interop-server"), ["-port", $"{app}"]));
        var routes = new[] { new { Destination = new { IdleTimeout = idleTimeout } } };
        var services = new[] { new { Name = "api", Hosts = (string[])["*"] } };
        var listeners = new[] { new { Port = ingress, Protocol = "grpc", Services = services } };
        await mesh.Server.PutAsync("/v1/config", new { Kind = "service-defaults", Name = "api", Protocol = "grpc" });
        await mesh.Server.PutAsync("/v1/config", new { Kind = "service-router", Name = "api", Routes = routes });
        await mesh.Server.PutAsync("/v1/config", new { Kind = "ingress-gateway", Name = "way-in", Listeners = listeners });
        await mesh.AddSidecarAsync("api", "api", app, "--fastest-lane", lane);
        await mesh.AddGatewayAsync("ingress", "way-in", "--fastest-lane", lane);
        var web = mesh.Keep(await FakeApp.SayingAsync("web"));
        await mesh.AddSidecarAsync("web", "web", web.Port, "--fastest-lane", lane, "--upstream", $"api:{upstream}");

        foreach (var port in (int[])[upstream, ingress])
        {
            await Eventually.HoldsAsync("the server answers", () => FailureOfAsync(port, Cases[0]));
            foreach (var name in Cases)
            {
                Assert.Null(await FailureOfAsync(port, name));
            }
        }
    }

    private static async Task<string?> FailureOfAsync(int port, string name)
    {
        await using var client = ProgramProcess.Start(
            name, Path.Combine(Folder, "interop-client"), ["-server_host", "127.0.0.1", "-server_port", $"{port}", "-test_case", name]);
        return await client.WaitForExitAsync() == 0 ? null : $"{name}: {client.Output}";
    }
}
