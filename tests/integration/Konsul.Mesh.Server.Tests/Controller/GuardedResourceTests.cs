using System.Net;
using Konsul.Mesh.Kubernetes.Resources;
using Konsul.Mesh.Kubernetes.Rollouts;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Tests.Resources;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Controller;

/// <summary>konsul-controller's guarded resources against a server. Rollouts outlast a test unless it ends them.</summary>
public sealed class GuardedResourceTests : IClassFixture<TwoDatacenters>, IDisposable
{
    private const string Guard = "30m";
    private const string OnApi = "parentRefs: [{group: '', kind: Service, name: api}]";
    private readonly string _ns = $"ns{Guid.NewGuid():N}";
    private readonly TestServer _server, _secondary;
    private readonly ServerClient _client;
    private readonly ResourceHarness _mesh;

    public GuardedResourceTests(TwoDatacenters shared)
    {
        (_server, _secondary) = (shared.Primary, shared.Secondary);
        _client = ClientOf(_server);
        _mesh = new(cluster: _ns[..20], client: _client);
        foreach (var name in (string[])["api", "v1", "v2", "v3"])
            _mesh.AddService(name, _ns);
    }

    public void Dispose() => _client.Dispose();

    [Theory]
    [InlineData(false, "Pending", false, "Aborted")]
    [InlineData(true, "Pending", false, "Aborted")]
    [InlineData(true, "Pending", true, "Expired")]
    [InlineData(false, "Pending", true, "Expired")]
    [InlineData(true, "Progressing", false, "Aborted")]
    [InlineData(false, "Progressing", true, "Expired")]
    [InlineData(true, "Aborted", true, "Aborted")]
    [Trait("Suite", "long")]
    public async Task Restart_AfterARevert_AppliesOnlyANewGeneration(bool isCreation, string lastStatus, bool isDropped, string reason)
    {
        if (!isCreation)
            await ResolverAsync("1s", guard: null);
        var resource = await ResolverAsync("2s");
        await EndAsync(resource, "abort");
        if (isDropped)
            await DropRolloutAsync(resource);
        var revisions = await RevisionsAsync();

        foreach (var annotations in new[] { resource.Metadata.Annotations, null })
        {
            resource.Metadata.Annotations = annotations;
            resource.Status!["conditions"]!.AsArray()[^1]!["reason"] = lastStatus;
            _mesh.Restart();
            await SettleAsync();
            Assert.Equal((reason, reason), (Reason(resource, "Guarded"), Reason(resource, "Synced")));
            Assert.Equal(revisions, await RevisionsAsync());
            Assert.Equal(isCreation ? null : "1s", await TimeoutAsync());
        }

        Assert.Equal("Progressing", Reason(await ResolverAsync("3s"), "Guarded"));
        Assert.Equal("3s", await TimeoutAsync());
    }

    [Fact]
    public async Task Apply_DuringARollout_WaitsAndRevertsToTheLastGoodEntry()
    {
        await ResolverAsync("1s", guard: null);
        var (second, third) = (await ResolverAsync("2s"), await ResolverAsync("3s"));
        Assert.Equal(("Pending", "2s"), (Reason(third, "Synced"), await TimeoutAsync()));
        Assert.Equal([$"ServiceResolver/{_ns}/api@2", $"ServiceResolver/{_ns}/api@1"], await RevisionsAsync());

        await EndAsync(second, "abort");
        Assert.Equal(("True", "3s"), (Reason(third, "Synced"), await TimeoutAsync()));
        await EndAsync(third, "abort");
        Assert.Equal("1s", await TimeoutAsync());
        Assert.Equal([("Progressing", true), ("Aborted", false)], _mesh.Events.TakeLast(2).Select(e => (e.Reason, e.IsNormal)));

        _mesh.Delete("ServiceResolver", "api", _ns);
        await SettleAsync();
        Assert.Equal((null, $"ServiceResolver/{_ns}/api@removed"), (await TimeoutAsync(), (await RevisionsAsync())[0]));
    }

    [Theory]
    [InlineData(true, "True", "2s")]
    [InlineData(false, "Superseded", null)]
    public async Task Drift_OfAGuardedEntry_IsRepairedOnlyAfterTheRollout(bool isPromoted, string reason, string? timeout)
    {
        var resource = await ResolverAsync("2s");
        if (isPromoted)
            await EndAsync(resource, "promote");
        await _server.SendAsync("DELETE", $"/v1/config/service-resolver/api?ns={_ns}");
        await _server.UntilAsync(PathOf(resource), reply => reply.Json.GetProperty("Status").GetString() != "running");
        await SettleAsync();

        Assert.Equal((reason, timeout), (Reason(resource, "Guarded"), await TimeoutAsync()));
    }

    [Fact]
    public async Task Apply_SameEntryOrRefusedDuration_WritesNothing()
    {
        await ResolverAsync("1s", guard: null);

        Assert.Equal(GuardReason.Unchanged, GuardCondition.Read(await ResolverAsync("1s"))?.Reason);
        Assert.Equal("Refused", Reason(await ResolverAsync("2s", guard: "1ms"), "Synced"));
        Assert.Single(await RevisionsAsync());
    }

    [Fact]
    public async Task Apply_InASecondCluster_BecomesAStandbyAfterTheRollout()
    {
        var (resource, west) = (await ResolverAsync("2s"), new ResourceHarness(cluster: "west", client: _client));
        var copy = west.Apply("ServiceResolver", "api", "{connectTimeout: 2s}", _ns, Guard);
        await west.SettleAsync();
        Assert.Equal(("True", "NotApplied"), (Reason(copy, "Synced"), Reason(copy, "Guarded")));

        await EndAsync(resource, "promote");
        west.Time.Advance(RolloutDriver.PollInterval);
        await west.SettleAsync();
        Assert.Equal("konsul-controller standby", (await RevisionsAsync())[0]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Revert_RouteOnASharedRouter_RestoresItsChainAndHoldsTheRouter(bool restarts)
    {
        await RouteAsync("v2", guard: null);
        var before = await ChainAsync();
        var route = await RouteAsync("v3", Guard);
        if (restarts)
            _mesh.Restart();
        var other = _mesh.Apply("HTTPRoute", "other", $"{{{OnApi}, rules: [{{matches: [{{path: {{value: /other}}}}]}}]}}", _ns);
        await SettleAsync();
        Assert.Contains("v3", await ChainAsync(), StringComparison.Ordinal);

        await EndAsync(route, "abort");
        Assert.Equal(before, await ChainAsync());
        Assert.Equal(("Aborted", "Pending"), (Reason(route, "Accepted"), Reason(other, "Accepted")));

        await EndAsync(await RouteAsync("v3", Guard), "promote");
        Assert.Equal("True", Reason(other, "Accepted"));
        Assert.DoesNotContain("v2", await ChainAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Revert_NewRoute_LeavesNothingAndHoldsNoOtherRoute()
    {
        var before = await ChainAsync();
        await EndAsync(await RouteAsync("v2", Guard), "abort");
        Assert.Equal(before, await ChainAsync());

        var other = _mesh.Apply("HTTPRoute", "other", $"{{{OnApi}}}", _ns);
        await SettleAsync();
        Assert.Equal("True", Reason(other, "Accepted"));
        Assert.DoesNotContain("v2", await ChainAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Revert_GatewayRoute_KeepsTheEarlierRulesWhileTheyHaveTheirGrant()
    {
        _mesh.AddService("ledger", "bank");
        _mesh.Apply("GatewayClass", "konsul", "{controllerName: konsul.io/mesh-controller}", ns: "");
        _mesh.Apply("Gateway", "edge", "{gatewayClassName: konsul, listeners: [{name: http, protocol: HTTP, port: 80}]}", _ns);
        var from = $"{{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: {_ns}}}";
        _mesh.Apply("ReferenceGrant", "all", $"{{from: [{from}], to: [{{group: '', kind: Service}}]}}", "bank");
        foreach (var (backend, action) in new[] { ("name: ledger, namespace: bank", "promote"), ("name: v1", "abort") })
        {
            var route = _mesh.Apply(
                "HTTPRoute", "api", $"{{parentRefs: [{{name: edge}}], rules: [{{backendRefs: [{{{backend}, port: 80}}]}}]}}", _ns, Guard);
            await SettleAsync();
            await EndAsync(route, action);
            Assert.Contains("ledger", (await ListAsync("attached-route")).Text, StringComparison.Ordinal);
        }

        _mesh.Delete("ReferenceGrant", "all", "bank");
        await SettleAsync();
        Assert.Empty((await ListAsync("attached-route")).Json.EnumerateArray());
    }

    [Fact]
    public async Task Apply_InASecondaryDatacenter_UpdatesGuardsAndDeletes()
    {
        using var client = ClientOf(_secondary);
        var mesh = new ResourceHarness(cluster: _ns[..20], client: client);

        // The datacenters' indexes must not agree by chance.
        await Task.WhenAll(Enumerable.Range(0, 50).Select(i => _server.MustPutAsync($"/v1/kv/{i}")));
        CustomResource resource = null!;
        foreach (var (timeout, guard) in new[] { ("1s", null), ("2s", null), ("3s", Guard) })
        {
            resource = mesh.Apply("ServiceResolver", "api", $"{{connectTimeout: {timeout}}}", _ns, guard);
            await UntilAsync(mesh, async () => await TimeoutAsync() == timeout);
        }

        await _server.SendAsync("POST", $"{PathOf(resource)}?action=abort");
        await UntilAsync(mesh, async () => Reason(resource, "Synced") == "Aborted" && await TimeoutAsync() == "2s");
        mesh.Delete("ServiceResolver", "api", _ns);
        await UntilAsync(mesh, async () => await TimeoutAsync() is null);
    }

    [Fact]
    public async Task Apply_WithoutTraffic_StaysInForceButDoesNotPass()
    {
        await using var server =
            await TestServer.StartAsync(change: s => s with { Traffic = new() { ReportInterval = TimeSpan.FromMilliseconds(100) } });
        using var client = ClientOf(server);
        var mesh = new ResourceHarness(client: client);
        var resource = mesh.Apply("ServiceResolver", "api", "{}", guard: "200ms");
        await UntilAsync(mesh, () => Task.FromResult(Reason(resource, "Guarded") == "Inconclusive"));
        await mesh.SettleAsync();

        Assert.Equal(("True", "Inconclusive"), (Reason(resource, "Synced"), mesh.Events.Last().Reason));
    }

    private static ServerClient ClientOf(TestServer server) =>
        new(new SocketsHttpHandler { UseProxy = false }, server.Client.BaseAddress!, () => null, TimeProvider.System);

    private static Task UntilAsync(ResourceHarness mesh, Func<Task<bool>> condition) => Eventually.HoldsAsync("it converges", async () =>
    {
        mesh.Time.Advance(RolloutDriver.PollInterval);
        await mesh.SettleAsync();
        return await condition();
    });

    private static string? Reason(CustomResource resource, string type) => ResourceHarness.Condition(resource, type)?.Split(':')[0];

    private static string PathOf(CustomResource resource) => $"/v1/mesh/rollout/{new GuardState(resource).RolloutId}";

    /// <summary>The controller sees the entries change before it next polls a rollout, and again afterwards.</summary>
    private async Task SettleAsync()
    {
        await _mesh.SettleAsync();
        _mesh.Time.Advance(RolloutDriver.PollInterval);
        await _mesh.SettleAsync(watch: false);
        await _mesh.SettleAsync();
    }

    private async Task<CustomResource> ResolverAsync(string timeout, string? guard = Guard)
    {
        var resource = _mesh.Apply("ServiceResolver", "api", $"{{connectTimeout: {timeout}}}", _ns, guard);
        await SettleAsync();
        return resource;
    }

    private async Task<CustomResource> RouteAsync(string backend, string? guard)
    {
        var rule = $"{{backendRefs: [{{name: v1, port: 80}}, {{name: {backend}, port: 80}}]}}";
        var resource = _mesh.Apply("HTTPRoute", "api", $"{{{OnApi}, rules: [{rule}]}}", _ns, guard);
        await SettleAsync();
        return resource;
    }

    private async Task EndAsync(CustomResource resource, string action)
    {
        var reply = await _server.SendAsync("POST", $"{PathOf(resource)}?action={action}");
        Assert.True(reply.Status == HttpStatusCode.OK, $"{reply.Text} {resource.Status}");
        await SettleAsync();
    }

    /// <summary>Ends more rollouts in the namespace than the servers keep.</summary>
    private async Task DropRolloutAsync(CustomResource resource)
    {
        for (var i = 0; i < 34; i++)
        {
            var started = await _server.SendAsync(
                "POST", $"/v1/mesh/rollouts?ns={_ns}", """{"Duration": "30m", "Entries": [{"Kind": "service-resolver", "Name": "v1"}]}""");
            await _server.SendAsync("POST", $"/v1/mesh/rollout/{started.Json.GetProperty("ID")}?action=abort");
        }

        await _server.UntilAsync(PathOf(resource), reply => reply.Status == HttpStatusCode.NotFound);
    }

    private Task<Reply> ListAsync(string kind) => _server.GetAsync($"/v1/config/{kind}?ns={_ns}");

    private async Task<string?> TimeoutAsync() =>
        (await ListAsync("service-resolver")).Json.EnumerateArray().Select(e => $"{e.GetProperty("ConnectTimeout")}").SingleOrDefault();

    private async Task<string[]> RevisionsAsync() =>
    [
        .. (await _server.GetAsync($"/v1/mesh/history/service-resolver/api?ns={_ns}")).Json.EnumerateArray()
            .Select(revision => $"{revision.GetProperty("RevisionName")}"),
    ];

    /// <summary>The content of the entries that routes generate.</summary>
    private async Task<string> ChainAsync() => string.Join('\n',
        from reply in await Task.WhenAll(ListAsync("service-router"), ListAsync("service-splitter"), ListAsync("service-defaults"))
        from entry in reply.Json.EnumerateArray()
        from member in entry.EnumerateObject()
        where member.Name is not ("CreateIndex" or "ModifyIndex")
        select member);
}
