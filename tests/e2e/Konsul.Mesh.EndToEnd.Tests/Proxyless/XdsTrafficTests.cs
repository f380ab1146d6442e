using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Proxyless;

/// <summary>The load reports of real libraries, in the traffic views and in rollouts.</summary>
public sealed class XdsTrafficTests(ProxylessMesh mesh) : ProxylessTestBase(mesh)
{
    /// <summary>A server of this name fails every call.</summary>
    private const string Broken = "broken";

    [Fact]
    public async Task Calls_OfEachLibrary_AppearOnceOnTheirSubsetsEdge()
    {
        const string Target = "xds:///counted";
        await AddServiceAsync("counted", ("good", false), (Broken, false), ("behind", true));
        await Mesh.ConfigureAsync("service-router", "counted", """
            "Routes": [
              {"Match": {"HTTP": {"PathExact": "/test.Echo/Put"}}, "Destination": {"ServiceSubset": "broken"}},
              {"Match": {"HTTP": {"PathExact": "/test.Echo/Flaky"}}, "Destination": {"ServiceSubset": "behind"}}]
            """);

        foreach (var (index, language) in ProxylessMesh.Languages.Index())
        {
            var client = await Mesh.AddClientAsync(language, "web");
            AssertOutcomes(await client.CallAsync(Target, "Get", 7), "good");
            AssertOutcomes(await client.CallAsync(Target, "Put", 3), "INTERNAL");
            AssertOutcomes(await client.CallAsync(Target, "Flaky", 4), "behind", "UNAVAILABLE");

            var n = index + 1;
            await UntilEdgesAsync(
                "counted", language, $"behind: {2 * n} of {4 * n} failed, timed", $"broken: {3 * n} of {3 * n} failed",
                $"good: 0 of {7 * n} failed");
        }
    }

    [Fact]
    public async Task Calls_InProgress_AreOpenUntilTheyEnd()
    {
        var clients = ProxylessMesh.Languages.Select(language => Mesh.Clients[language]).ToList();

        var seen = UntilOpenAsync(clients.Count);
        await Task.WhenAll(clients.Select(async client =>
        {
            while (!seen.IsCompleted)
                AssertOutcomes(await client.CallAsync("xds:///go", "Slow"), Go);
        }));

        await seen;
        await UntilOpenAsync(0);

        Task UntilOpenAsync(int expected) => Eventually.HoldsAsync($"{expected} calls are open", async () =>
        {
            var edges = (await Mesh.SendAsync("GET /v1/mesh/traffic/edges?from=web&to=go"))["Edges"]!.AsArray();
            var open = edges.Sum(edge => (int)edge!["Stats"]!["OpenConnections"]!);
            return open == expected ? null : $"{open}";
        });
    }

    [Theory]
    [InlineData("direct", false)]
    [InlineData("fronted", true)]
    public async Task Canary_CallersAreProxyless_HealthyIsPromotedAndBrokenIsRevertedAtOnce(string service, bool hasSidecars)
    {
        await AddServiceAsync(service, ("v1", hasSidecars), ("v2", hasSidecars), (Broken, hasSidecars));

        // The rollouts overwrite it, and the next test removes it.
        await Mesh.ConfigureAsync("service-splitter", service, """ "Splits": [{"Weight": 100, "ServiceSubset": "v1"}]""");
        var clients = await Task.WhenAll(ProxylessMesh.Languages.Select(language => Mesh.AddClientAsync(language, "web")));
        await Task.WhenAll(clients.Select(client => client.UntilAsync($"xds:///{service}", "v1")));

        var releasing = ReleaseAsync();
        await Task.WhenAll(clients.Select(async client =>
        {
            using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
            while (!releasing.IsCompleted && await pace.WaitForNextTickAsync())
                await client.CallAsync($"xds:///{service}", count: 5);
        }));
        await releasing;

        await Task.WhenAll(clients.Select(client => client.UntilAsync($"xds:///{service}", "v2")));

        async Task ReleaseAsync()
        {
            // A step with too few calls lasts up to five times as long.
            var healthy = await StartAsync("v2", "--steps", "50", "--duration", "5s");
            Assert.True((string?)healthy["Status"] == "promoted", $"{healthy}");

            var broken = await StartAsync(Broken, "--duration", "10m");
            Assert.True(((string?)broken["Status"], (int?)broken["Canary"]!["Step"]) is ("reverted", 0), $"{broken}");
        }

        async Task<JsonNode> StartAsync(string canary, params string[] options)
        {
            await Mesh.CtlAsync(["rollout", "start", service, "--canary", canary, .. options]);
            var rollouts = (await Mesh.SendAsync("GET /v1/mesh/rollouts")).AsArray();
            return rollouts.Single(r => ((string?)r!["Canary"]?["Service"], (string?)r["Canary"]?["Canary"]) == (service, canary))!;
        }
    }

    [Fact]
    public async Task Job_OnNode_ClosesItsChannel_IsCountedAndExits()
    {
        await AddServiceAsync("batch", ("good", false));

        await using var job = GrpcAppProcess.StartJob("xds:///batch", GrpcAppProcess.XdsEnvironment(Mesh.PathOf("web")));

        Assert.True(await job.WaitForExitAsync() == 0, job.Output);
        await UntilEdgesAsync("batch", Node, "good: 0 of 1 failed");
    }

    private static string Describe(JsonNode? edge)
    {
        var stats = edge!["Stats"]!;
        return $"{edge["Subset"]}: {stats["Errors"]} of {stats["Requests"]} failed{(stats["LatencyP50Ms"] is null ? "" : ", timed")}";
    }

    private Task UntilEdgesAsync(string service, string language, params string[] expected) => Eventually.HoldsAsync(
        $"after the calls of {language}, the edges are {string.Join("; ", expected)}",
        async () =>
        {
            var edges = (await Mesh.SendAsync($"GET /v1/mesh/traffic/edges?from=web&to={service}&window=1h"))["Edges"]!.AsArray();
            return edges.Select(Describe).SequenceEqual(expected) ? null : string.Join("; ", edges.Select(Describe));
        });

    /// <summary>Starts a service that web may call, with a subset for each instance. The first is the default.</summary>
    private async Task AddServiceAsync(string service, params (string Name, bool HasSidecar)[] instances)
    {
        var subsets = instances.Select(instance => $$""" "{{instance.Name}}": {"Filter": "{{instance.Name}} in Service.Tags"}""");
        await Mesh.ConfigureAsync("service-intentions", service, """ "Sources": [{"Name": "web", "Action": "allow"}]""");
        await Mesh.ConfigureAsync("service-resolver", service, $$"""
            "DefaultSubset": "{{instances[0].Name}}", "Subsets": { {{string.Join(',', subsets)}} }
            """);
        await Task.WhenAll(instances.Select(instance => Mesh.AddInstanceAsync(service, instance.Name, instance.HasSidecar)));
        await Eventually.HoldsAsync($"every instance of {service} is healthy", async () =>
        {
            var healthy = (await Mesh.SendAsync($"GET /v1/health/connect/{service}?passing")).AsArray().Count;
            var apps = (await Mesh.SendAsync($"GET /v1/health/service/{service}?passing")).AsArray().Count;
            return healthy == instances.Length && apps == instances.Length ? null : $"{apps} apps and {healthy} endpoints";
        });
    }
}
