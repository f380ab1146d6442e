using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.AspNetCore;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.EndToEnd.Tests.InProcess;

/// <summary>The calls that leave the mesh are visible.</summary>
[Collection(nameof(InProcessMesh))]
public sealed class BypassTests(InProcessFixture fixture)
{
    [Fact]
    public async Task OutsideCall_IsReportedWithItsBytes()
    {
        await using var outside = await FakeApp.SayingAsync("outside", address: IPAddress.Parse("127.0.0.9"));
        var (web, port) = (fixture.NewName("web"), FreePorts.Next());
        await using var app = await fixture.StartAsync(
            web, configure: builder => builder.Configuration["Konsul:Mesh:HealthAddr"] = $"127.0.0.1:{port}");
        using var client = new HttpClient(app.Services.GetRequiredService<IKonsulMesh>().CreateHandler(new() { UseProxy = false }));

        // In this form the address does not count as loopback.
        Assert.Equal("outside", await client.GetStringAsync($"http://[::ffff:127.0.0.9]:{outside.Port}"));

        var metrics = await client.GetStringAsync($"http://127.0.0.1:{port}/metrics");
        Assert.Matches("""sent_bytes_total\{.*"\(passthrough\)".*\} [1-9]""", metrics);
        await Eventually.HoldsAsync("the map has the host", async () =>
        {
            var map = await fixture.Mesh.Server.Http.GetStringAsync("/v1/mesh/traffic/map");
            return map.Contains($"127.0.0.9:{outside.Port}", StringComparison.Ordinal) ? null : map;
        });
    }

    [Fact]
    public async Task ConfinedApp_ReachesAServiceByItsAddress_AndNoOutsideHost()
    {
        var server = fixture.Mesh.Server;
        await using var outside = await FakeApp.SayingAsync("outside", address: IPAddress.Parse("127.0.0.9"));
        var (space, api) = (fixture.NewName("confined"), fixture.NewName("api"));
        await server.PutAsync($"/v1/config?ns={space}", new
        {
            Kind = "service-intentions",
            Name = api,
            Sources = new[] { new { Name = "web", Action = "allow" } },
        });
        await using var called = await fixture.StartAsync($"{space}/{api}");
        await using var app = await fixture.StartAsync($"{space}/web");
        using var client = new HttpClient(app.Services.GetRequiredService<IKonsulMesh>().CreateHandler(new() { UseProxy = false }));
        var outsideUrl = $"http://[::ffff:127.0.0.9]:{outside.Port}";
        Assert.Equal("outside", await client.GetStringAsync(outsideUrl));

        var confinement = new { MeshDestinationsOnlyNamespaces = new[] { space } };
        await server.PutAsync("/v1/config", new { Kind = "mesh", TransparentProxy = confinement });

        await Eventually.HoldsAsync("the open connection is no longer used", async () =>
            await Record.ExceptionAsync(() => client.GetStringAsync(outsideUrl)) is HttpRequestException);
        var sidecars = await server.Http.GetFromJsonAsync<JsonNode>($"/v1/catalog/connect/{api}?ns={space}");
        var address = sidecars![0]!["ServiceTaggedAddresses"]!["consul-virtual"]!["Address"];
        await InProcessFixture.UntilStatusAsync(client, $"http://{address}/up", HttpStatusCode.OK);
    }

    /// <summary>It records the lookup as .NET does, so that the test asks no DNS server.</summary>
    [Fact]
    public async Task Lookup_OfAServiceName_DrawsOneWarning()
    {
        await using var pair = await fixture.StartPairAsync();
        var log = new RecordingLogger(LogLevel.Warning);
        await using var app = await fixture.StartAsync(pair.WebName, log: log);
        using var meter = new Meter("System.Net.NameResolution");
        var lookups = meter.CreateHistogram<double>("dns.lookup.duration");

        foreach (var name in new[] { "no-service", "example.test", pair.ApiName, pair.ApiName })
        {
            lookups.Record(0, KeyValuePair.Create("dns.question.name", (object?)name));
        }

        await Eventually.TrueAsync(() => log.Contains($"asked DNS for {pair.ApiName},"), () => $"{log}");
        Assert.Equal(1, log.Count(LogLevel.Warning, "asked DNS"));
    }
}
