using System.Net.Http.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Konsul.Mesh.EndToEnd.Tests.Traffic;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Library;

/// <summary>The operator's tools show calls to and from the library as they show those between sidecars.</summary>
public sealed class VisibilityTests : IAsyncLifetime
{
    private static readonly string[] Paths = ["/items", "/items", "/items", "/fail", "/fail", "/admin"];

    private MixedMesh _mesh = null!;

    private static IEnumerable<(string Caller, string Service)> Pairs =>
        MixedMesh.Callers.SelectMany(_ => MixedMesh.Services, (caller, service) => (caller, service));

    public async ValueTask InitializeAsync() => _mesh = await MixedMesh.StartAsync("--traffic-report-interval", "200ms");

    public ValueTask DisposeAsync() => _mesh?.DisposeAsync() ?? default;

    [Fact]
    public async Task EdgesAndMap_AfterCalls_CountEachOnce()
    {
        var expected = new HashSet<EdgeCounts>();
        foreach (var (caller, service) in _mesh.Clients.Keys)
        {
            foreach (var path in Paths)
                await _mesh.StatusAsync(caller, service, path);
            expected.Add(new EdgeCounts(caller, service, Requests: 6, Connections: 0, Errors: 2, Denied: 1));
        }

        await Eventually.HoldsAsync("edges has every call", async () =>
        {
            var shown = await CtlAsync("edges", "-o", "json");
            return expected.SetEquals(CountsOf(shown)) ? null : $"{shown}";
        });
        var edges = await CtlAsync("edges", "-o", "json");
        var map = (await _mesh.Harness.Server.Http.GetFromJsonAsync<JsonNode>("/v1/mesh/traffic/map"))!;

        Assert.Equal(expected, CountsOf(map).ToHashSet());
        Assert.All(edges["Edges"]!.AsArray(), edge => Assert.True((bool)edge!["MutualTLS"]!, $"{edge}"));
        var nodes = map["Nodes"]!.AsArray().ToDictionary(node => $"{node!["ID"]}", node => $"{node!["Kind"]} {node["Health"]}");
        Assert.Equal(nodes["side-api"], nodes["lib-api"]);
        Assert.Equal(nodes["side-web"], nodes["lib-web"]);

        static IEnumerable<EdgeCounts> CountsOf(JsonNode traffic) =>
            traffic["Edges"]!.AsArray().Select(edge => EdgeCounts.Read(name => $"{edge![name] ?? edge["Stats"]![name]}"));
    }

    [Fact]
    public async Task Tap_AtEitherEnd_ShowsTheRequest()
    {
        foreach (var (caller, service) in Pairs)
        {
            await AssertTapShowsAsync("in ", service, "--from", caller);
            await AssertTapShowsAsync("out", caller, "--to", service);

            async Task AssertTapShowsAsync(string direction, params string[] selection)
            {
                var address = $"{_mesh.Harness.Server.Http.BaseAddress}";
                await using var tap = ProgramProcess.Start(
                    "konsulctl", Programs.Ctl, ["tap", .. selection, "--count", "1", "--quiet", "--timeout", "100s", "--address", address]);
                await Eventually.HoldsAsync("the tap has a request", async () =>
                {
                    await _mesh.StatusAsync(caller, service, "/orders/7?access_token=hunter2");
                    return tap.HasExited;
                });

                Assert.Equal(0, await tap.WaitForExitAsync());
                Assert.Matches($@"^\S+  {direction}  {caller} => {service}  200 +\S+  GET /orders/7\?access_token=\*\*\*\*", tap.Output);
            }
        }
    }

    [Theory]
    [InlineData("/items", 200, null)]
    [InlineData("/admin", 403, "intention")]
    public async Task Explain_EachPair_PredictsTheResponse(string path, int status, string? failingStep)
    {
        foreach (var (caller, service) in Pairs)
        {
            var url = $"/v1/mesh/explain?source={caller}&destination={service}&path={path}";
            await Eventually.HoldsAsync($"explain agrees about {caller} and {service}", async () =>
            {
                var steps = (await _mesh.Harness.Server.Http.GetFromJsonAsync<JsonNode>(url))!["Steps"]!.AsArray();
                var findings = steps.Where(step => $"{step!["Name"]}" != "traffic" && $"{step["Status"]}" != "ok");
                return findings.Select(step => $"{step!["Name"]}").SequenceEqual(failingStep is null ? [] : [failingStep])
                    ? null
                    : $"{steps}";
            });
        }

        foreach (var (caller, service) in Pairs)
            Assert.Equal(status, await _mesh.StatusAsync(caller, service, path));
    }

    [Fact]
    public async Task Explain_ServiceBehindATerminatingGateway_AgreesThatTheLibraryNeedsAResolver()
    {
        var server = _mesh.Harness.Server;
        var app = _mesh.Harness.Keep(await FakeApp.SayingAsync("hello"));
        await server.PutAsync(
            "/v1/catalog/register", new { Node = "outside", Address = "127.0.0.1", Service = new { Service = "billing", app.Port } });
        var linked = new { Name = "billing" };
        await server.PutAsync("/v1/config", new { Kind = "terminating-gateway", Name = "out", Services = new[] { linked } });
        await _mesh.Harness.AddGatewayAsync("terminating", "out");
        using var billing = _mesh.Library("lib-web").CreateClient("billing");

        await Assert.ThrowsAsync<HttpRequestException>(() => billing.GetStringAsync("/"));
        Assert.Equal("error", await UpstreamStepAsync());

        await server.PutAsync("/v1/config", new { Kind = "service-resolver", Name = "billing" });
        await Eventually.HoldsAsync("the call succeeds", async () => await billing.GetStringAsync("/") == "hello");
        Assert.Equal("ok", await UpstreamStepAsync());

        async Task<string> UpstreamStepAsync()
        {
            var explanation = await server.Http.GetFromJsonAsync<JsonNode>("/v1/mesh/explain?source=lib-web&destination=billing");
            return $"{explanation!["Steps"]!.AsArray().Single(step => $"{step!["Name"]}" == "upstream")!["Status"]}";
        }
    }

    /// <summary>
    /// Only the library reports on these calls: in the first case at both ends, and in the second as their caller. Either end's report may
    /// arrive first and suffice for the verdict. The destination's names the route.
    /// </summary>
    [Theory]
    [InlineData("lib-api", """{"PrefixRewrite":"/fail"}""", "from lib-web to lib-api|to lib-api on GET /fail")]
    [InlineData("side-api", """{"Service":"missing"}""", "from lib-web to side-api|to missing")]
    public async Task Guard_RouteThatBreaksTheLibrarysCalls_IsReverted(string service, string destination, string regressedCalls)
    {
        var file = Path.Combine(_mesh.Harness.Folder, "router.json");
        await File.WriteAllTextAsync(file, $$$"""
            {"Kind":"service-router","Name":"{{{service}}}",
             "Routes":[{"Match":{"HTTP":{"PathPrefix":"/"}},"Destination":{{{destination}}} }]}
            """);
        await using var load = new Load(_mesh.Clients[("lib-web", service)], pause: Load.Paced);
        await Eventually.HoldsAsync("the server has a baseline", async () =>
        {
            var traffic = await _mesh.Harness.Server.Http.GetFromJsonAsync<JsonNode>("/v1/mesh/traffic/edges");
            return traffic!["Edges"]!.AsArray().Any(edge => (int)edge!["Stats"]!["Requests"]! >= 500);
        });

        var (code, output) = await Ctl.RunAsync(_mesh.Harness, "config", "apply", file, "--guard", "--duration", "1m");

        var reverted = $"(?s) reverted: .*regressed +Of the calls ({regressedCalls}).*Restored service-router/{service}";
        Assert.True(code == 1 && Regex.IsMatch(output, reverted), output);
        await Eventually.HoldsAsync("calls succeed again", async () => await _mesh.StatusAsync("lib-web", service) == 200);
    }

    private async Task<JsonNode> CtlAsync(params string[] arguments) =>
        JsonNode.Parse(await Ctl.StandardOutputAsync(_mesh.Harness, arguments))!;
}
