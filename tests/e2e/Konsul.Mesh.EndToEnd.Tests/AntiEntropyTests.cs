using System.Net;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests;

public sealed class AntiEntropyTests
{
    [Fact]
    public async Task Registration_OutlivesARestore_ButADeregistrationHoldsUntilARestart()
    {
        await using var mesh = await MeshHarness.StartAsync();
        var (http, app) = (mesh.Server.Http, mesh.Keep(await FakeApp.SayingAsync("shop")));
        var empty = await http.GetByteArrayAsync("/v1/snapshot");
        var sidecar = await mesh.AddSidecarAsync("shop-1", "shop", app.Port, "--node", "pod-1");
        await UntilPassingAsync();

        (await http.PutAsync("/v1/snapshot", new ByteArrayContent(empty))).EnsureSuccessStatusCode();
        await UntilPassingAsync();

        Assert.Equal(0, (await Ctl.RunAsync(mesh, "service", "deregister", "--name", "shop")).Code);
        await Eventually.HoldsAsync("it is not ready", async () =>
            (await (await sidecar.Admin.GetAsync("/ready")).Content.ReadAsStringAsync()).Contains("through the API", StringComparison.Ordinal));
        Assert.Equal(HttpStatusCode.OK, (await sidecar.Admin.GetAsync("/healthz")).StatusCode);
        await Eventually.HoldsAsync("its node is removed", async () => await http.GetStringAsync("/v1/catalog/node/pod-1") == "null");

        await sidecar.StopAsync();
        await mesh.AddSidecarAsync("shop-1", "shop", app.Port, "--node", "pod-1");
        await UntilPassingAsync();

        Task UntilPassingAsync() => Eventually.HoldsAsync("shop is passing on its node", async () =>
            (await http.GetStringAsync("/v1/health/connect/shop?passing")).Contains("\"pod-1\"", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Proxy_TokenRejected_IsNeitherReadyNorLive()
    {
        await using var mesh = await MeshHarness.StartAsync("--acl-enabled", "--initial-management-token", Guid.NewGuid().ToString());
        await using var sidecar = await SidecarProcess.StartGatewayAsync(
            "shop", mesh.Folder, mesh.Server.GrpcAddress, "--service", "shop", "--kind", "ingress", "--listen", "127.0.0.1:0", "--token", "revoked");

        foreach (var probe in new[] { "/ready", "/healthz" })
        {
            await Eventually.HoldsAsync($"{probe} fails with the cause", async () =>
                await sidecar.Admin.GetAsync(probe) is { StatusCode: HttpStatusCode.ServiceUnavailable } response
                && (await response.Content.ReadAsStringAsync()).Contains("ACL not found", StringComparison.Ordinal));
        }
    }
}
