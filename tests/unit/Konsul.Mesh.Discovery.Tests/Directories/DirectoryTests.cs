using System.Net;
using Konsul.Mesh.Discovery.Directories;
using Konsul.Mesh.Discovery.Tests.Remote;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.Directories;

namespace Konsul.Mesh.Discovery.Tests.Directories;

public sealed class DirectoryTests : IAsyncDisposable
{
    private readonly DirectoryMesh _mesh = new();

    public DirectoryTests()
    {
        Pod("web", "10.1.0.1");
        Pod("api", "10.1.0.2");
        Pod("db", "10.1.0.3");
    }

    private int Refreshes => _mesh.Requests.Count(request => request.Directory?.Refresh > 0);

    public ValueTask DisposeAsync() => _mesh.DisposeAsync();

    [Fact]
    public async Task Stream_WhileIdle_KeepsNoOldState()
    {
        _mesh.Mesh.Apply(new KvSet { Key = "doomed" });
        _mesh.Mesh.Apply(new AssignManualAddresses { Service = "prod/api", Addresses = ["10.96.0.5:80"] });
        await LoadAsync(await StartAsync(), "10.96.0.5");
        await _mesh.AssertInSyncAsync();
        var old = await Task.Run(() => new WeakReference(_mesh.Mesh.Store.View));

        _mesh.Mesh.Apply(new KvDelete { Key = "doomed" });

        await Eventually.TrueAsync(IsCollected, () => "the old state is still in memory");

        bool IsCollected()
        {
            GC.Collect();
            return !old.IsAlive;
        }
    }

    [Fact]
    public async Task Load_AClusterIpOfTwoClusters_ResolvesInTheCallersCluster()
    {
        _mesh.Mesh.Pod("web__west", "prod", "10.2.0.1", [("web", 0)]);
        _mesh.Mesh.Apply(new AssignManualAddresses { Service = "prod/api", Addresses = ["10.96.0.5:80"] });
        _mesh.Mesh.Apply(new AssignManualAddresses { Service = "prod/db", Addresses = ["10.96.0.5:80"], Cluster = "west" });
        var (east, west) = (await StartAsync(), await _mesh.ConnectAsync("web__west", "prod/web"));

        await LoadAsync(east, "10.96.0.5");
        await LoadAsync(west, "10.96.0.5");

        Assert.Equal(["api.prod.dc1"], east.Snapshot.Clusters.Keys);
        Assert.Equal(["db.prod.dc1"], west.Snapshot.Clusters.Keys);
        _mesh.Mesh.Apply(new AssignManualAddresses { Service = "prod/api", Addresses = ["10.96.0.5:80"], Cluster = "west" });
        await _mesh.AssertInSyncAsync();
    }

    /// <summary>The applying thread is held up after it has fired the old owner's watches, as on a busy machine.</summary>
    [Fact]
    public async Task Update_AddressMovesToAnotherService_NeverLeavesItUnclaimed()
    {
        _mesh.Mesh.Apply(new AssignManualAddresses { Service = "prod/api", Addresses = ["10.96.0.5:80"] });
        var web = await StartAsync();
        await LoadAsync(web, "10.96.0.5");
        await Eventually.TrueAsync(() => _mesh.Requests.Any(request => request.Subscribe.Contains("prod/api")), () => "not subscribed");
        _mesh.Pages.Clear();
        _mesh.Mesh.Store.Changed += change =>
        {
            foreach (var topic in change.Topics.Where(topic => $"{topic}".Contains("prod/api", StringComparison.Ordinal)))
                _mesh.Mesh.Store.Touch(topic);
            SpinWait.SpinUntil(() => !_mesh.Pages.IsEmpty, TimeSpan.FromMilliseconds(500));
        };

        _mesh.Mesh.Apply(new AssignManualAddresses { Service = "prod/db", Addresses = ["10.96.0.5:80"] });

        await Eventually.TrueAsync(() => _mesh.Pages.Any(page => page.Entries.Count > 0), () => "no update");
        var update = _mesh.Pages.First(page => page.Entries.Count > 0);
        Assert.Equal(["prod/api", "prod/db"], update.Entries.Select(entry => entry.Service).Order());
    }

    [Theory]
    [InlineData("virtual")]
    [InlineData("10.1.0.2")]
    [InlineData("10.96.0.5")]
    [InlineData("10.96.0.6")]
    [InlineData("fd00::5")]
    public async Task Load_AnyAddressOfAServiceDuringAnOutage_AddsOnlyThatService(string address)
    {
        _mesh.Mesh.Apply(new AssignManualAddresses { Service = "prod/api", Addresses = ["10.96.0.5:80", "10.96.0.6", "[fd00::5]:80"] });
        var web = await StartAsync();
        await _mesh.StopAsync();
        Assert.Empty(web.Snapshot.Clusters);

        await LoadAsync(web, address == "virtual" ? $"{_mesh.Mesh.Store.View.Catalog.MeshAddress("prod/api")}" : address);

        Assert.Equal(["api.prod.dc1"], web.Snapshot.Clusters.Keys);
        Assert.Equal("10.1.0.2", Addresses(web, "api"));
    }

    [Fact]
    public async Task Load_AfterARestartDuringAnOutage_UsesTheCache()
    {
        using var folder = new TemporaryFolder();
        await _mesh.StartAsync();
        var web = await _mesh.ConnectAsync("web", "prod/web", folder.Path);
        await AddAsync(web, "late", "10.1.0.4");
        await _mesh.StopAsync();

        web = await _mesh.ConnectAsync("web", "prod/web", folder.Path);
        await LoadAsync(web, "10.1.0.4");

        Assert.Equal("10.1.0.4", Addresses(web, "late"));

        // A 0.1.0 proxy must reject this cache. Without the directory it would pass mesh addresses through as plaintext.
        Assert.Equal("KMR2"u8.ToArray(), File.ReadAllBytes(Path.Combine(folder.Path, "resources.bin"))[..4]);
    }

    [Fact]
    public async Task Connect_DirectoryOfManyPages_CapturesOnlyOnceItIsComplete()
    {
        ManyServices();

        var web = await StartAsync();

        Assert.True(_mesh.Pages.Count > 1);
        Assert.Equal(303, web.Client.State.Configuration.Directory!.Count);
    }

    [Fact]
    public async Task Change_OfAServiceThatIsNotCalled_SendsOnlyItAndMakesNoSnapshot()
    {
        var (web, db) = (await StartAsync(), await _mesh.ConnectAsync("db", "prod/db"));
        _mesh.Pages.Clear();

        await AddAsync(web, "new", "10.1.0.4");
        await KnowsAsync(db, "10.1.0.4");

        Assert.Equal(["prod/new", "prod/new"], _mesh.Pages.SelectMany(page => page.Entries).Select(e => e.Service));
        Assert.Single(web.Snapshots);
    }

    [Fact]
    public async Task Change_OfACheckOutput_IsNotLogged()
    {
        var (mesh, cache, cursor) = (_mesh.Mesh, new ResourceCache(), 0L);
        var entries = new EntryCache(mesh.Store, cache, _mesh.Remote, TimeProvider.System);
        string[] services = ["a", "b"];
        Array.ForEach(services, service => mesh.Register(service, 80));
        mesh.Intend("*", "*", IntentionAction.Allow);
        var spec = ProxyTranslator.Translate(mesh.Store.View, "n1", TestMesh.SidecarOf("a"), _mesh.Options, cache)!.Spec!;
        Assert.All(services, s => Assert.NotNull(entries.Get(s, () => new DirectoryCaller(mesh.Store.View, spec, null, cache))!.Entry));

        mesh.SetStatus("a", CheckStatus.Passing, output: "HTTP 200");
        mesh.SetStatus("b", CheckStatus.Critical);

        List<string> logged = [];
        await Eventually.TrueAsync(() => (logged = [.. logged, .. entries.Log.Read(ref cursor, null)!]).Contains("b"), () => logged);
        Assert.Equal(["b"], logged);
    }

    [Fact]
    public async Task Change_OfALargeService_SendsOnePart()
    {
        for (var i = 0; i < 300; i++)
            _mesh.Mesh.Pod($"api-{i}", "prod", $"10.2.{i / 200}.{i % 200}", [("api", 80)]);
        var web = await StartAsync();

        await AddAsync(web, "api", "10.3.0.1");

        Assert.Single(_mesh.Pages.Last().Entries[0].Parts, part => !part.Unchanged);
        await _mesh.AssertInSyncAsync();
    }

    [Fact]
    public async Task Reconnect_ToAnotherServer_GetsOnlyTheChangedShardAndSubscribesAgain()
    {
        ManyServices();
        var web = await StartAsync();
        await LoadAsync(web, "10.1.0.2");
        await _mesh.StopAsync();
        Pod("db", "10.1.0.9");
        _mesh.Requests.Clear();

        await _mesh.StartAsync();
        await KnowsAsync(web, "10.1.0.9");

        Assert.Single(Assert.Single(_mesh.Pages).Cleared);
        await SubscribedAsync("prod/api");
    }

    [Fact]
    public async Task Delay_ChangeOfACalledService_IsNotDelayed()
    {
        var web = await StartDelayedAsync();
        await LoadAsync(web, "10.1.0.2");
        await SubscribedAsync("prod/api");

        await AddAsync(web, "api", "10.1.0.8");
        await AddAsync(web, "api", "10.1.0.9");

        Assert.Equal("10.1.0.9", Addresses(web, "api"));
    }

    [Theory]
    [InlineData("new", "10.1.0.9")]
    [InlineData("db", "virtual")]
    public async Task Delay_FirstCall_GetsTheDelayedChangeFirst(string service, string address)
    {
        var web = await StartDelayedAsync();
        Pod(service, "10.1.0.9");
        await Task.Delay(50);
        Assert.Equal(2, _mesh.Pages.Count);

        await LoadAsync(web, address == "virtual" ? $"{_mesh.Mesh.Store.View.Catalog.MeshAddress("prod/db")}" : address);

        Assert.Equal("10.1.0.9", Addresses(web, service));
    }

    [Fact]
    public async Task Delay_AddressesOutsideTheMesh_AskTheServerOnceEachAndBoundedInAll()
    {
        var web = await StartDelayedAsync();

        await LoadAsync(web, "192.0.2.0");
        await LoadAsync(web, "192.0.2.0");
        Assert.Equal(1, Refreshes);
        for (var i = 1; i < 100; i++)
            await LoadAsync(web, $"192.0.2.{i}");

        Assert.Equal(16, Refreshes);
    }

    [Fact]
    public async Task Delay_ServerDoesNotRespond_OneCallWaitsBrieflyAndAllSucceed()
    {
        var web = await StartDelayedAsync(TimeProvider.System);
        _mesh.OnRequest = request => request.Directory = null;

        await LoadAsync(web, "10.1.0.2");

        Assert.Equal("10.1.0.2", Addresses(web, "api"));
        Assert.True(LoadAsync(web, "192.0.2.1").IsCompletedSuccessfully);
    }

    [Fact]
    public async Task Reconnect_ToAServerWithoutTheDirectoryAndBack_NeverLosesACalledService()
    {
        var web = await StartAsync();
        await LoadAsync(web, "10.1.0.2");

        _mesh.OnRequest = request => request.Directory = null;
        await _mesh.StartAsync();
        await Eventually.TrueAsync(() => web.Client.State.Configuration.Directory is null, () => web.Client.State);
        await _mesh.AssertInSyncAsync();
        Assert.All(web.Snapshots.Skip(1), snapshot => Assert.Contains("api.prod.dc1", snapshot.Clusters.Keys));

        _mesh.OnRequest = null;
        await _mesh.StartAsync();
        await Eventually.TrueAsync(() => web.Snapshot.Clusters.IsEmpty, () => web.Client.State);
        await LoadAsync(web, "10.1.0.2");
        Assert.Equal("10.1.0.2", Addresses(web, "api"));
    }

    [Fact]
    public async Task Reconnect_ToAServerThatHasNotHeardFromADatacenter_KeepsItsFailoverEndpoints()
    {
        _mesh.Configure("'Kind':'service-resolver','Namespace':'prod','Name':'api','Failover':{'*':{'Datacenters':['dc2']}}");
        _mesh.Remote.Say("dc2", "prod/api", new Endpoint("far/api", "10.2.0.1", 21000, 1));
        var web = await StartAsync();

        _mesh.Remote = new FakeRemoteServices(_mesh.Mesh);
        await _mesh.StartAsync();
        await AddAsync(web, "api", "10.1.0.9");
        await LoadAsync(web, "10.1.0.9");

        Assert.Equal("10.2.0.1", Assert.Single(web.Snapshot.Endpoints["api.prod.dc2"]).Address);
        Assert.Equal("prod/api", Assert.Single(_mesh.Remote.Followed).Service);
    }

    [Fact]
    public async Task Connect_ServiceWithAnActiveHealthCheck_IsLoadedWithoutACall()
    {
        _mesh.Configure("""
            'Kind':'service-defaults','Namespace':'prod','Name':'web',
            'UpstreamConfig':{'Overrides':[{'Name':'db','HealthCheck':{'Type':'tcp'}}]}
            """);

        Assert.Equal(["db.prod.dc1"], (await StartAsync()).Snapshot.Clusters.Keys);
    }

    [Fact]
    public async Task Describe_TokenCannotReadAService_AgreesWithTheProxyAndNamesTheCluster()
    {
        _mesh.GrantRead("web", _ => false, "prod/web");
        var web = await StartAsync();

        var described = Assert.Single(_mesh.Service.ConnectedProxies);

        Assert.Equal(["api.prod.dc1", "db.prod.dc1"], described.UnreadableClusters.Order());
        Assert.Equal(described.Types.SelectMany(t => t.Versions), web.Client.State.Types.SelectMany(t => t.Versions));
    }

    [Fact]
    public async Task Mode_TurnedOffAndOn_FollowsIt()
    {
        _mesh.Mesh.Register("vm", 80);
        _mesh.Mesh.Intend("vm", "prod/*", IntentionAction.Allow);
        await _mesh.StartAsync();
        await _mesh.ConnectAsync("n1", "vm");

        foreach (var mode in (string[])["transparent", "direct", "transparent"])
        {
            _mesh.Configure($"'Kind':'service-defaults','Name':'vm','Mode':'{mode}'");
            await _mesh.AssertInSyncAsync();
        }
    }

    [Fact]
    public async Task Restore_OfASnapshot_ReachesTheDirectoryAndLeavesNoWatchBehind()
    {
        using var saved = new MemoryStream();
        StateStore.WriteSnapshot(_mesh.Mesh.Store.View, saved);
        _mesh.Mesh.Apply(new Deregister { Node = "db" });
        var web = await StartAsync();

        saved.Position = 0;
        _mesh.Mesh.Store.Restore(saved);

        await KnowsAsync(web, "10.1.0.3");
        await _mesh.StopAsync();
        Assert.Equal(0, _mesh.Mesh.Store.Waiting);
    }

    private static async Task LoadAsync(TestProxy proxy, string address) =>
        Assert.True(await proxy.Client.Services.LoadAsync(IPAddress.Parse(address)).AsTask().WaitAsync(Eventually.DefaultTimeout));

    private static string Addresses(TestProxy proxy, string service) =>
        string.Join(' ', proxy.Snapshot.Endpoints[$"{service}.prod.dc1"].Select(e => e.Address));

    private static Task KnowsAsync(TestProxy proxy, string address) => Eventually.TrueAsync(
        () => proxy.Client.State.Configuration.Directory!.ServicesWith(DirectoryKey.Of(IPAddress.Parse(address))).Length > 0,
        () => proxy.Client.State);

    private Task SubscribedAsync(string service) =>
        Eventually.TrueAsync(() => _mesh.Requests.Any(request => request.Subscribe.Contains(service)), () => "no subscription");

    private void Pod(string service, string address) => _mesh.Mesh.Pod(service, "prod", address, [(service, 80)]);

    private void ManyServices()
    {
        for (var i = 0; i < 300; i++)
            Pod($"s{i}", $"10.2.{i / 200}.{i % 200}");
    }

    private Task AddAsync(TestProxy proxy, string service, string address)
    {
        Pod(service, address);
        return KnowsAsync(proxy, address);
    }

    private async Task<TestProxy> StartAsync(TimeProvider? time = null)
    {
        await _mesh.StartAsync();
        return await _mesh.ConnectAsync("web", "prod/web", time: time);
    }

    /// <summary>The first change goes out at once and starts a delay that outlasts the test. By default no refresh times out.</summary>
    private async Task<TestProxy> StartDelayedAsync(TimeProvider? time = null)
    {
        _mesh.Options = _mesh.Options with { DirectoryDelay = _ => TimeSpan.FromHours(1) };
        var web = await StartAsync(time ?? new ManualTimeProvider());
        await AddAsync(web, "first", "10.1.0.4");
        await Eventually.TrueAsync(() => _mesh.Requests.Any(request => request.Nonce == "d2"), () => "no ACK");
        return web;
    }
}
