using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.Caching;
using Konsul.Mesh.Wire.Footprints;
using Konsul.Mesh.Wire.Streaming;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Discovery.Tests.Streams;

/// <summary>A real server, and a client with room for 1 MB of response bodies in small route tables, or for one table of 500 KB.</summary>
public sealed class ConfigurationBudgetTests : IAsyncLifetime
{
    private const string ProxyId = "web-sidecar-proxy";

    private static readonly ConfigurationBudget Budget = new(MemoryLimit: 16 << 20, BaseBytes: 6 << 20);
    private static readonly string[] Upstreams = [.. Enumerable.Range(0, 12).Select(i => $"s{i}")];

    private readonly TestMesh _mesh = new TestMesh().WithCa();
    private readonly TemporaryFolder _cache = new();
    private TestServer _server = null!;
    private TestProxy? _proxy;

    private DiscoveryState State => _proxy!.Client.State;

    private string? Nack =>
        _server.Service.ConnectedProxies.SelectMany(p => p.Types).Select(t => t.LastNackError).FirstOrDefault(e => e is not null);

    public async ValueTask InitializeAsync()
    {
        _mesh.Configure("""{"Kind":"proxy-defaults","Name":"global","Config":{"protocol":"http"}}""");
        Array.ForEach(Upstreams, service => _mesh.Register(service, 8000));
        var upstreams = Upstreams.Select((name, i) => new Upstream { DestinationName = name, LocalBindPort = 9000 + i });
        _mesh.Register("web", 8000, upstreams: [.. upstreams]);
        _server = await TestServer.StartAsync(_mesh);
    }

    public async ValueTask DisposeAsync()
    {
        await (_proxy?.DisposeAsync() ?? default);
        await _server.DisposeAsync();
        _cache.Dispose();
    }

    /// <summary>The server withholds the body of the second.</summary>
    [Theory]
    [InlineData(600_000)]
    [InlineData(3_000_000)]
    public async Task Update_TooLarge_KeepsTheLastTable_AndTheNamedLimitIsEnough(int bytes)
    {
        Respond("s0", 10);
        await StartAsync(Budget);

        Respond("s0", bytes);

        await Eventually.TrueAsync(() => Nack is not null, () => State);
        Assert.Equal(10, BodyOf("s0"));
        Assert.EndsWith("the proxy has 16 MiB. It has no room for the route table \"s0.default.dc1\".", Nack, StringComparison.Ordinal);
        var needed = long.Parse(Nack!.Split(' ').First(word => char.IsDigit(word[0])), provider: null);
        await StartAsync(Budget with { MemoryLimit = needed << 20 });
        Assert.Equal(bytes, BodyOf("s0"));
    }

    [Fact]
    public async Task Update_RoutesHaveFilledTheBudget_DeniesAndInstancesStillArrive()
    {
        await StartAsync(Budget);
        Array.ForEach(Upstreams, service => Respond(service, 100_000));
        await Eventually.TrueAsync(() => Nack is not null, () => State);

        _mesh.Intend("other", "web", IntentionAction.Deny);
        for (var i = 0; i < 300; i++)
        {
            _mesh.Register("s0", 8000, id: $"s0-{i}", node: $"n{2 + (i / 200)}");
        }

        await Eventually.TrueAsync(() => State.Intentions!.Intentions.Length == 1, () => State);
        await Eventually.TrueAsync(() => _proxy!.Snapshot.Endpoints["s0.default.dc1"].Length == 301, () => State);
    }

    [Fact]
    public async Task Update_OfAnotherTableAfterARefusal_KeepsTheReason()
    {
        await StartAsync(Budget);
        Respond("s0", 600_000);
        await Eventually.TrueAsync(() => Nack is not null, () => State);

        Respond("s1", 10);

        await Eventually.TrueAsync(() => RouteTables().Acked == 1, () => State);
        Assert.NotNull(Nack);
        Respond("s0", 10);
        await Eventually.TrueAsync(() => Nack is null && State.Shortfall is null, () => State);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Update_IsTakenBack_TheRefusalEndsOnTheSameStream(bool hadTable)
    {
        if (hadTable)
        {
            Respond("s0", 10);
        }

        await StartAsync(Budget);
        Respond("s0", 600_000);
        await Eventually.TrueAsync(() => Nack is not null, () => State);

        if (hadTable)
        {
            Respond("s0", 10);
        }
        else
        {
            _mesh.Configure("""{"Kind":"service-router","Name":"s0","Routes":[]}""");
        }

        await Eventually.TrueAsync(() => Nack is null && State.Shortfall is null, () => State);
        Assert.Equal(0, State.Disconnects);
    }

    /// <summary>Each table is built again beside its old version, and all of them at once would not fit.</summary>
    [Fact]
    public async Task NewInstance_InManyHashTables_IsAppliedInParts()
    {
        const int Subsets = 18;
        UseMaglev(Subsets);
        await StartAsync(Budget);
        var snapshotsBefore = _proxy!.Snapshots.Count;

        _mesh.Register("s0", 8000, id: "s0-new", node: "n2");

        await Eventually.TrueAsync(() => _proxy.Snapshot.Endpoints.Count(cluster => cluster.Value.Length == 2) > Subsets, () => State);
        Assert.InRange(_proxy.Snapshots.Count - snapshotsBefore, 2, Subsets + 1);
        Assert.Equal(0, State.Rejected);
    }

    /// <summary>All tables come in one response, because they have changed while the proxy was away.</summary>
    [Fact]
    public async Task Update_FitsOnlyOneTableAtATime_IsAccepted()
    {
        Array.ForEach(Upstreams, service => Respond(service, 70_000));
        await StartAsync(Budget, isCached: true);
        await _proxy!.DisposeAsync();
        _proxy = null;
        Array.ForEach(Upstreams, service => Respond(service, 70_001));

        await StartAsync(Budget, isCached: true);

        await Eventually.TrueAsync(() => Upstreams.All(service => BodyOf(service) == 70_001) && RouteTables().Acked == 1, () => State);
        Assert.Equal(0, State.Rejected);
    }

    [Fact]
    public async Task Update_HashTablesWouldNotFit_IsRefused()
    {
        await StartAsync(Budget);

        UseMaglev(subsetCount: 50);

        await Eventually.TrueAsync(() => Nack is not null, () => State);
        Assert.Contains("the hash table of \"v", Nack, StringComparison.Ordinal);
        Assert.Empty(_proxy!.Snapshot.RouteTables);
        Assert.InRange(_proxy.Snapshot.Clusters.Count, Upstreams.Length, Upstreams.Length + 32);
        _mesh.Register("s0", 8000, id: "s0-new", node: "n2");
        await Eventually.TrueAsync(() => _proxy.Snapshot.Endpoints["s0.default.dc1"].Length == 2, () => State);
    }

    [Fact]
    public async Task Start_TooLarge_ServesNothingUntilItFits()
    {
        Respond("s0", 600_000);

        await StartAsync(Budget, waits: false);

        await Eventually.TrueAsync(() => State.Types.Any(type => type is { Type: ResourceType.Listener, Accepted: > 0 }), () => State);
        Assert.Empty(_proxy!.Snapshots);
        Assert.StartsWith("This configuration needs a memory limit of 32 MiB", State.Shortfall, StringComparison.Ordinal);
        Respond("s0", 10);
        await Eventually.TrueAsync(() => State.Version > 0, () => State);
        Assert.Equal(10, BodyOf("s0"));
    }

    [Fact]
    public async Task Start_CacheOfAHigherLimit_IsNotDecoded()
    {
        Respond("s0", 3_000_000);
        await StartAsync(ConfigurationBudget.Unlimited, isCached: true);

        await StartAsync(Budget, isCached: true, waits: false);

        await Eventually.TrueAsync(() => State.Shortfall is not null, () => State);
        Assert.Empty(_proxy!.Snapshots);
    }

    private Discovery.Streams.ConnectedProxyType RouteTables() =>
        _server.Service.ConnectedProxies.MaxBy(proxy => proxy.ConnectedSince)?.Types.Single(type => type.Type == "route table")
        ?? new("route table", 0, 0, 0, null, []);

    private int? BodyOf(string service) =>
        _proxy!.Snapshot.RouteTables.GetValueOrDefault($"{service}.default.dc1")?.Rules[0].Response!.Body.Length;

    private void UseMaglev(int subsetCount)
    {
        var subsets = Enumerable.Range(0, subsetCount).Select(i => $"v{i}").ToList();
        var defined = string.Join(',', subsets.Select(name => $"\"{name}\":{{}}"));
        var routes = string.Join(',', subsets.Select(name => $$$"""{"Destination":{"ServiceSubset":"{{{name}}}"}}"""));
        _mesh.Configure($$$"""{"Kind":"service-resolver","Name":"s0","Subsets":{ {{{defined}}} },"LoadBalancer":{"Policy":"maglev"}}""");
        _mesh.Configure($$"""{"Kind":"service-router","Name":"s0","Routes":[{{routes}}]}""");
    }

    private void Respond(string service, int bytes) => _mesh.Configure(
        $$$"""{"Kind":"service-router","Name":"{{{service}}}","""
        + $$$""" "Routes":[{"Response":{"StatusCode":200,"Body":"{{{new string('w', bytes)}}}"}}]}""");

    private async Task StartAsync(ConfigurationBudget budget, bool isCached = false, bool waits = true)
    {
        await (_proxy?.DisposeAsync() ?? default);
        var cache = isCached ? new SnapshotCache(_cache.Path, new ProxyNode { ProxyId = ProxyId }) : null;
        _proxy = new TestProxy(ProxyId, null, options => options with { Budget = budget, Cache = cache }, [_server.Address]);
        await Eventually.TrueAsync(() => !waits || _proxy.Snapshot.Outbound.Length == Upstreams.Length, () => State);
    }
}
