using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Tests.Catalog;
using Konsul.Mesh.Kubernetes.Trust;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;
using static Konsul.Mesh.Kubernetes.Tests.Catalog.ClusterObjects;

namespace Konsul.Mesh.Server.Tests.Controller;

/// <summary>konsul-controller's reconcilers against a server with ACLs. The test fills the cache in place of an API server.</summary>
public sealed class CatalogSyncTests : IAsyncLifetime
{
    private const string Management = "5b1f0d8e-3c47-4c59-9d0a-7e2f6a1b4c38";
    private const string VirtualIps = "/v1/internal/service-virtual-ip";
    private readonly ClusterCache _cache = new();
    private readonly ManualTimeProvider _time = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<SyncWarning> _warnings = new();
    private readonly List<Task> _running = [];
    private readonly Writes _writes = new();
    private readonly MeshedNamespaces _meshed;
    private TestServer _server = null!;
    private ServerClient _client = null!;

    public CatalogSyncTests() => _meshed = new MeshedNamespaces(_cache);

    public async ValueTask InitializeAsync()
    {
        _server = await TestServer.StartAsync(change: s => s with { ManagementToken = Management });
        _server.Client.DefaultRequestHeaders.Add("X-Consul-Token", Management);
        _client = new ServerClient(_writes, _server.Client.BaseAddress!, () => Management, TimeProvider.System);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running);
        _stop.Dispose();
        _client.Dispose();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task Write_AfterARestartOrAChange_SendsOnlyTheDifferences()
    {
        foreach (var ns in (string[])["prod", "default"])
        {
            var pod = Pod(ns: ns).Annotated(Annotations.Upstreams, "db:5432,default/cache:6379:dc2")
                .Annotated(Annotations.ServiceTags, "v1");
            _cache.Pods.Upsert(pod);
            _cache.Pods.Upsert(Pod("plain", ns: ns, injected: false));
            _cache.Pods.Upsert(Pod("job", "job", ns, ip: null));
            _cache.Services.Upsert(Service(ns: ns));
            _cache.Services.Upsert(Service("peers", ns: ns));
        }

        Assert.Equal([38], await DrainAsync(await NewWriterAsync()));
        var writer = await NewWriterAsync();
        Assert.Empty(await DrainAsync(writer));
        Assert.Equal(["api-0.prod passing", "plain.prod passing"], await HealthAsync("service/api"));

        _cache.EndpointSlices.Upsert(Slice("api", (Pod(), false), (Pod("plain"), true)));
        Assert.Equal([2], await DrainAsync(writer));
        Assert.Equal(["api-0.prod critical"], await HealthAsync("connect/api"));

        _cache.Services.Remove(Service("peers"));
        await DrainAsync(writer);
        Assert.Empty(await HealthAsync("service/peers"));
        Assert.Empty(await DrainAsync(await NewWriterAsync()));
        Assert.Empty(_warnings);
    }

    [Fact]
    public async Task Run_Drift_IsRepairedAndForeignNodesAreLeftAlone()
    {
        await _server.MustPutAsync(
            "/v1/catalog/register?ns=prod", """{"Node":"vm.prod","Address":"10.9.0.1","Service":{"Service":"api"}}""");
        foreach (var name in (string[])["api-0", "api-1", "gone", "vm"])
            _cache.Pods.Upsert(Pod(name));
        await DrainAsync(await NewWriterAsync());
        _cache.Pods.Remove(Pod("gone"));
        string[] expected = ["api-0.prod passing", "api-1.prod passing", "vm.prod "];

        _running.Add(new CatalogSync(_cache, _meshed, _client, _warnings.Enqueue, _time, NullLogger.Instance).RunAsync(_stop.Token));
        await UntilAsync(() => HealthAsync("service/api"), expected);
        await _server.MustPutAsync("/v1/catalog/deregister", """{"Node":"api-0.prod"}""");
        await _server.MustPutAsync("/v1/catalog/deregister?ns=prod", """{"Node":"api-1.prod","CheckID":"service:api"}""");
        await UntilAsync(() => HealthAsync("service/api"), expected);

        _cache.Pods.Remove(Pod());
        await UntilAsync(() => HealthAsync("service/api"), expected[1..]);
        Assert.All(_warnings, w => Assert.Equal(("vm", "NotRegistered"), (w.Name, w.Reason)));
        Assert.NotEmpty(_warnings);
    }

    [Fact]
    public async Task Write_RefusedOrVeryLargePod_DoesNotHoldUpTheOthers()
    {
        _cache.Pods.Upsert(Pod());
        _cache.Pods.Upsert(Pod("large", "large"));
        var ports = Enumerable.Range(1, 40).Select(i => new V1ServicePort { Name = $"p{i}", Port = i });
        _cache.Services.Upsert(Service("large", "large", ports: [.. ports]));
        _cache.Pods.Upsert(Pod("taken"));
        var writer = await NewWriterAsync();
        await _server.MustPutAsync("/v1/catalog/register", """{"Node":"taken.prod","Address":"10.9.0.1"}""");

        Assert.Contains(127, await DrainAsync(writer));

        Assert.Equal(["api-0.prod passing"], await HealthAsync("service/api"));
        Assert.Equal(["large.prod passing"], await HealthAsync("connect/large_p40"));
        Assert.Equal("taken", Assert.Single(_warnings).Name);
    }

    [Fact]
    public async Task Write_ResponseIsLost_StillRemovesThePodLater()
    {
        _cache.Namespaces.Upsert(Namespace());
        _cache.Pods.Upsert(Pod());
        var writer = await NewWriterAsync();
        _writes.LoseNextResponse = true;
        await Assert.ThrowsAsync<HttpRequestException>(() => DrainAsync(writer));
        Assert.Single(await HealthAsync("service/api"));

        _cache.Pods.Remove(Pod());
        await DrainAsync(writer);

        Assert.Empty(await HealthAsync("service/api"));
    }

    [Fact]
    public async Task Run_VirtualIps_FollowTheServicesAndKeepTheOperators()
    {
        await _server.MustPutAsync("/v1/catalog/register", """
            {"Node":"vm","Address":"10.9.0.1","Service":{"Service":"billing","Port":8080,"Connect":{"Native":true}}}
            """);
        await _server.MustPutAsync(VirtualIps, """{"ServiceName":"billing","ManualVIPs":["192.0.2.7"]}""");
        await _server.MustPutAsync($"{VirtualIps}?ns=prod", """{"ServiceName":"deleted","ManualVIPs":["10.96.0.99:80"]}""");
        var api = Service(ports: [new() { Name = "http", Port = 80 }, new() { Name = "admin", Port = 9000 }]);
        api.Spec.ClusterIPs.Add("fd00:96::5");
        V1Service[] services =
        [
            api, Service("peers", clusterIp: "None"), Service(ns: "unmeshed", clusterIp: "10.96.0.6"),
            Service("billing", null, "default", "10.96.0.7"), Service("kubernetes", null, "default", "10.96.0.1"),
        ];
        Array.ForEach(services, _cache.Services.Upsert);
        _cache.Namespaces.Upsert(Namespace());
        const string Billing = "billing 10.96.0.7:80 192.0.2.7";

        _running.Add(new VirtualIpSync(_cache, _meshed, _client, _warnings.Enqueue, _time, NullLogger.Instance).RunAsync(_stop.Token));
        await UntilAsync(ListAsync, ["api 10.96.0.5:80 [fd00:96::5]:80", "api_admin 10.96.0.5:9000 [fd00:96::5]:9000", Billing]);
        _cache.Services.Upsert(Service());
        await UntilAsync(ListAsync, ["api 10.96.0.5:80", Billing]);
        _cache.Namespaces.Upsert(Namespace(labeled: false));
        await UntilAsync(ListAsync, [Billing]);

        Task<List<string>> ListAsync() =>
            RowsAsync($"{VirtualIps}?ns=*", v => $"{v["ServiceName"]} {string.Join(' ', v["ManualVIPs"]!.AsArray())}");
    }

    [Fact]
    public async Task Run_NodePort_FollowsTheNodes()
    {
        _cache.Namespaces.Upsert(Namespace());
        _cache.Services.Upsert(Service(ports: [new() { Port = 80, NodePort = 30080 }]));
        _running.Add(new VirtualIpSync(_cache, _meshed, _client, _warnings.Enqueue, _time, NullLogger.Instance).RunAsync(_stop.Token));
        await UntilAsync(CountAsync, ["1"]);

        for (var i = 0; i < 20; i++)
            _cache.Nodes.Upsert(Node($"n{i}", $"10.0.0.{i}"));
        await UntilAsync(CountAsync, ["21"]);

        Task<List<string>> CountAsync() => RowsAsync($"{VirtualIps}?ns=*", v => $"{v["ManualVIPs"]!.AsArray().Count}");
    }

    [Theory]
    [InlineData("10.96.0.5")]
    [InlineData("None")]
    public async Task Run_PortsWereSwappedWithoutALeader_KeepsTheirNames(string clusterIp)
    {
        _cache.Pods.Upsert(Pod());
        _cache.Services.Upsert(Service(clusterIp: clusterIp, ports: Ports("http:80 admin:81")));
        await DrainAsync(await NewWriterAsync());
        await _server.MustPutAsync($"{VirtualIps}?ns=prod", """{"ServiceName":"api","ManualVIPs":["10.96.0.5:80"]}""");
        await _server.MustPutAsync($"{VirtualIps}?ns=prod", """{"ServiceName":"api_admin","ManualVIPs":["10.96.0.5:81"]}""");
        _cache.Services.Upsert(Service(clusterIp: clusterIp, ports: Ports("admin:81 http:80")));

        await new DefaultPortRecovery(_cache, _meshed, _client, _time, NullLogger.Instance).RunAsync(_stop.Token);

        Assert.Equal(["prod/api_admin", "prod/api"], _cache.Services.Get("prod", "api")!.CatalogPorts().Select(p => p.Name));
        Assert.Empty(await DrainAsync(await NewWriterAsync()));
    }

    [Fact]
    public async Task Run_LoginSetup_RestoresOnlyWhatIsMissing()
    {
        string[] rules =
        [
            "node ${pod.node}", "role konsul-ingress-gateway", "role konsul-mesh-gateway", "role konsul-terminating-gateway-dc1",
            "service ${pod.service}",
        ];
        _running.Add(new LoginSetup(_client, "konsul-system", _time, NullLogger.Instance).RunAsync(_stop.Token));
        await UntilAsync(RulesAsync, rules);
        await UntilAsync(() => RowsAsync("/v1/acl/roles", r => $"role {r["Name"]}"), rules[1..^1]);
        _writes.Bodies.Clear();

        var listed = (await _client.GetAsync("/v1/acl/binding-rules", _stop.Token))!.AsArray();
        var ingress = listed.Single(r => (string?)r!["BindName"] == "konsul-ingress-gateway")!;
        await _client.DeleteAsync($"/v1/acl/binding-rule/{ingress["ID"]}", _stop.Token);
        await UntilAsync(RulesAsync, rules);

        Assert.Equal("konsul-ingress-gateway", (string?)Assert.Single(_writes.Bodies)["BindName"]);

        Task<List<string>> RulesAsync() =>
            RowsAsync("/v1/acl/binding-rules?authmethod=kubernetes", r => $"{r["BindType"]} {r["BindName"]}");
    }

    private async Task<CatalogWriter> NewWriterAsync() => new(
        new DesiredCatalog(_cache, _meshed, () => { }),
        CatalogDump.Parse((await _client.GetAsync(CatalogDump.Path, _stop.Token))!.AsArray()),
        _client, _warnings.Enqueue);

    /// <summary>The number of operations in each transaction.</summary>
    private async Task<List<int>> DrainAsync(CatalogWriter writer)
    {
        _writes.Bodies.Clear();
        while (await writer.WriteAsync(_stop.Token))
            Assert.InRange(_writes.Bodies.Count, 1, 20);
        return [.. _writes.Bodies.Select(body => body.AsArray().Count)];
    }

    private Task<List<string>> HealthAsync(string path) => RowsAsync(
        $"/v1/health/{path}?ns=prod", e => $"{e["Node"]!["Node"]} {string.Join(',', e["Checks"]!.AsArray().Select(c => c!["Status"]))}");

    private async Task<List<string>> RowsAsync(string path, Func<JsonNode, string> show) =>
        [.. (await _client.GetAsync(path, _stop.Token))!.AsArray().Select(row => show(row!)).Order(StringComparer.Ordinal)];

    private Task<TimeSpan> UntilAsync(Func<Task<List<string>>> read, string[] expected) =>
        Eventually.HoldsAsync(string.Join("; ", expected), async () =>
        {
            _time.Advance(TimeSpan.FromSeconds(5));
            return await read() is var rows && rows.SequenceEqual(expected) ? null : string.Join("; ", rows);
        });

    private sealed class Writes() : DelegatingHandler(new SocketsHttpHandler { UseProxy = false })
    {
        public ConcurrentQueue<JsonNode> Bodies { get; } = new();

        public bool LoseNextResponse { get; set; }

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (request.Content is { } content)
                Bodies.Enqueue(JsonNode.Parse(await content.ReadAsStringAsync(cancellationToken))!);
            var response = await base.SendAsync(request, cancellationToken);
            if (!LoseNextResponse)
                return response;
            LoseNextResponse = false;
            response.Dispose();
            throw new HttpRequestException("connection reset");
        }
    }
}
