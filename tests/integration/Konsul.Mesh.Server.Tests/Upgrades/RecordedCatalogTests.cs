using System.Text.Json.Nodes;
using Konsul.Mesh.Proxy.Sidecar;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Releases;
using Konsul.Mesh.Releases.Recordings;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Upgrades;

/// <summary>The first release had no service namespaces, and put a self-registered instance on the node of its server.</summary>
public sealed class RecordedCatalogTests : IDisposable
{
    private readonly Recording _recording = new(PreviousRelease.First, "catalog");

    public void Dispose() => _recording.Dispose();

    /// <summary>The node "snapshot" is in the log's snapshot, and the node "tail" in the entries after it.</summary>
    [Fact]
    public async Task Names_WithASlash_StayInTheDefaultNamespace()
    {
        await using var server = await RecordedServer.StartAsync(_recording);
        var api = server.Api;
        string[] paths = ["/v1/health/node/snapshot", "/v1/health/node/tail", "/v1/catalog/services"];
        ApiDump.AssertContains(_recording.Manifest.Dump, await ApiDump.ReadAsync(api.GetAsync, paths));
        Assert.Equal("{}", await api.GetAsync("/v1/catalog/services?ns=tenant"));

        await api.PutAsync("/v1/catalog/register?ns=tenant", """{"Node": "new", "Address": "192.0.2.9", "Service": {"Service": "api"} }""");

        Assert.Equal(["new"], await NodesAsync(api, "/v1/catalog/service/api?ns=tenant"));
        Assert.Equal(["snapshot", "tail"], await NodesAsync(api, "/v1/catalog/service/tenant%2Fapi"));
        Assert.Equal("[]", await api.GetAsync("/v1/health/node/tail?ns=tenant"));
    }

    [Fact]
    public async Task Instance_OnAServersNode_MovesWhenItsSidecarRegistersAgain()
    {
        const string Service = RecordedSidecar.Service;
        await using var server = await RecordedServer.StartAsync(_recording);
        Assert.Equal(["node-0"], await NodesAsync(server.Api, $"/v1/catalog/service/{Service}"));
        string[] options =
        [
            "sidecar", "--server", $"127.0.0.1:{server.Host.GrpcPort}", "--token", AdminClient.ManagementToken, "--node", "own",
            "--service", Service, "--service-id", Service, "--service-port", $"{FreePorts.Next()}", "--drain-timeout", "1s",
            "--inbound-addr", $"127.0.0.1:{FreePorts.Next()}", "--outbound-addr", "127.0.0.1:0", "--admin-addr", "127.0.0.1:0",
            "--agent-addr", "127.0.0.1:0",
        ];

        await using var sidecar = new InProcessProgram(ProxySchema.Create(), options, _recording.Time, async context =>
        {
            await using var host = new SidecarHost(context, SidecarOptions.From(context.Values));
            return await host.RunAsync();
        });

        await Eventually.HoldsAsync("the sidecar has registered", async () =>
        {
            sidecar.ThrowIfEnded();
            return (await NodesAsync(server.Api, $"/v1/catalog/service/{Service}")).Contains("own");
        });
        Assert.Equal(["own"], await NodesAsync(server.Api, $"/v1/catalog/service/{Service}"));
        Assert.Equal(["own"], await NodesAsync(server.Api, $"/v1/catalog/connect/{Service}"));
    }

    private static async Task<List<string>> NodesAsync(AdminClient api, string path)
    {
        var instances = JsonNode.Parse(await api.GetAsync(path))!.AsArray();
        return [.. instances.Select(instance => (string)instance!["Node"]!).Order()];
    }
}
