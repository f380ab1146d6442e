using Konsul.Mesh.Discovery.Tests.Directories;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Discovery.Tests.Revisions;

/// <summary>To show that a name does not arrive, a test waits for one that was written later.</summary>
public sealed class RevisionNamesTests : IAsyncDisposable
{
    private const string Keys = "'JSONWebKeySet':{'Local':{'JWKS':'eyJrZXlzIjpbXX0='}}";

    private readonly DirectoryMesh _mesh = new();
    private int _writes;

    public RevisionNamesTests()
    {
        _mesh.Options = _mesh.Options with { DefaultAllow = true };
        _mesh.Configure("'Kind':'proxy-defaults','Name':'global','Config':{'protocol':'http'}");
        _mesh.Mesh.Register("web", 8080, upstreams: TestMesh.To("api", 5000));
        _mesh.Mesh.Register("api", 8081);
        _mesh.Mesh.Register("db", 8082);
    }

    public ValueTask DisposeAsync() => _mesh.DisposeAsync();

    [Fact]
    public async Task Write_WithAName_ReachesOnlyTheProxiesThatUseTheEntry()
    {
        var web = await StartAsync();
        var db = await _mesh.ConnectAsync("", "db");

        SetTimeout("api", 7, "release-1");
        Annotate("db", "release-2");

        await ShowsAsync(web, "release-1");
        await ShowsAsync(db, "release-2");
        Assert.Equal(TimeSpan.FromSeconds(7), TimeoutOf(web.Snapshot, "api"));
    }

    [Fact]
    public async Task Write_ThatChangesNoResource_IsShownWithoutANewSnapshot()
    {
        var web = await StartAsync();
        Annotate("web", "first");
        await ShowsAsync(web, "first");
        var version = web.Snapshot.Version;

        Annotate("web", "second");

        await ShowsAsync(web, "second");
        Assert.Equal(version, web.Snapshot.Version);
    }

    [Theory]
    [InlineData("")]
    [InlineData(null)]
    public async Task Write_WithoutANameOrAStamp_RemovesTheEarlierName(string? revision)
    {
        SetTimeout("api", 7, "release-1");
        var web = await StartAsync();
        await ShowsAsync(web, "release-1");

        SetTimeout("api", 8, revision);

        await ShowsAsync(web);
        Assert.Equal(TimeSpan.FromSeconds(8), TimeoutOf(web.Snapshot, "api"));
    }

    [Fact]
    public async Task Delete_WithAName_ReplacesTheNameOfTheWrite()
    {
        SetTimeout("api", 7, "release-1");
        var web = await StartAsync();

        _mesh.Mesh.Apply(new DeleteConfigEntry { Kind = "service-resolver", Name = "api", Stamp = new(Name: "cleanup") });

        await ShowsAsync(web, "cleanup");
    }

    [Fact]
    public async Task Write_OfManyEntries_ShowsEachOfTheNewestNamesOnce()
    {
        var services = Enumerable.Range(0, 12).ToList();
        _mesh.Mesh.Register("web", 8080, upstreams: [.. services.Select(i => TestMesh.To($"s{i}", 5000 + i))]);
        var web = await StartAsync();

        services.ForEach(i => SetTimeout($"s{i}", 7, $"r{i}"));
        Annotate("web", "r11");

        await ShowsAsync(web, "r11", "r10", "r9", "r8", "r7", "r6", "r5", "r4");
    }

    [Fact]
    public async Task Write_ThatTheProxyRejects_IsShownOnlyOnceItIsCorrected()
    {
        Annotate("web", "before");
        await using var server = await TestServer.StartAsync(_mesh.Mesh, _mesh.Options);
        await using var web = new TestProxy(
            TestMesh.SidecarOf("web"), snapshot => TimeoutOf(snapshot, "api").TotalSeconds == 13 ? "unlucky" : null, server.Address);
        await ShowsAsync(web, "before");

        SetTimeout("api", 13, "rejected");
        await Eventually.TrueAsync(() => web.Client.State.Rejected == 1, () => web.Client.State);

        // The server sends names before the resources of its next update, so these prove that it has passed that point.
        _mesh.Mesh.Register("api", 9000, id: "api-2");
        await Eventually.TrueAsync(() => web.Snapshot.Endpoints[TestMesh.ClusterOf("api")].Length == 2, () => web.Client.State);
        Assert.Equal(["before"], NamesOf(web));
        SetTimeout("api", 14, "corrected");
        await ShowsAsync(web, "corrected", "before");
    }

    [Fact]
    public async Task Reconnect_AfterAWriteDuringTheOutage_GetsItsName()
    {
        SetTimeout("api", 7, "release-1");
        var web = await StartAsync();
        await ShowsAsync(web, "release-1");
        await _mesh.StopAsync();

        SetTimeout("api", 8, "release-2");
        Assert.Equal(["release-1"], NamesOf(web));
        await _mesh.StartAsync();

        await ShowsAsync(web, "release-2");
    }

    [Fact]
    public async Task Stream_OfAnOlderProxy_GetsNoNames()
    {
        _mesh.OnRequest = request => request.Revisions = null;
        SetTimeout("api", 7, "release-1");
        var web = await StartAsync();

        foreach (var seconds in (int[])[8, 9])
        {
            SetTimeout("api", seconds, $"release-{seconds}");
            await Eventually.TrueAsync(() => TimeoutOf(web.Snapshot, "api").TotalSeconds == seconds, () => web.Client.State);
        }

        Assert.Empty(_mesh.Revisions);
    }

    [Fact]
    public async Task Stream_WithoutNamedRevisions_AddsNoWatchAndNoResponse()
    {
        SetTimeout("api", 7, "");
        var web = await StartAsync();
        SetTimeout("api", 8, "");
        await Eventually.TrueAsync(() => TimeoutOf(web.Snapshot, "api").TotalSeconds == 8, () => web.Client.State);

        // The two of the translation.
        await Eventually.TrueAsync(() => _mesh.Mesh.Store.Waiting == 2, () => _mesh.Mesh.Store.Waiting);
        Assert.Empty(_mesh.Revisions);
    }

    [Fact]
    public async Task JwtProvider_IsShownOnlyWhereIntentionsReferToIt()
    {
        var web = await StartAsync();
        _mesh.Configure($"'Kind':'jwt-provider','Name':'idp',{Keys}", "idp-1");
        _mesh.Configure($"'Kind':'jwt-provider','Name':'unused',{Keys}", "unused-1");

        _mesh.Configure(
            "'Kind':'service-intentions','Name':'web','JWT':{'Providers':[{'Name':'idp'}]},'Sources':[{'Name':'db','Action':'allow'}]",
            "login");

        await ShowsAsync(web, "login", "idp-1");
    }

    [Theory]
    [InlineData(
        ServiceKind.IngressGateway, "'Kind':'ingress-gateway','Listeners':[{'Port':80,'Protocol':'http','Services':[{'Name':'db'}]}]")]
    [InlineData(ServiceKind.TerminatingGateway, "'Kind':'terminating-gateway','Services':[{'Name':'db'}]")]
    [InlineData(ServiceKind.TerminatingGateway, "'Kind':'terminating-gateway','Services':[{'Name':'db'},{'Name':'*'}]")]
    [InlineData(ServiceKind.MeshGateway, "'Kind':'service-intentions','Sources':[{'Name':'db','Action':'deny'}]")]
    public async Task Gateway_ShowsItsOwnEntryAndThoseOfItsServices(ServiceKind kind, string entry)
    {
        var gateway = new ServiceInstance { Node = "n1", Id = "edge", Name = "edge", Kind = kind, Port = 8443, Proxy = new() };
        _mesh.Mesh.Apply(new Register { Node = new Node { Name = "n1", Address = "10.0.0.1" }, Services = [gateway] });
        await using var server = await TestServer.StartAsync(_mesh.Mesh, _mesh.Options);
        await using var edge = new TestProxy("edge", server.Address);

        _mesh.Configure($"'Name':'edge',{entry}", "edge-1");
        Annotate("web", "web-1");
        SetTimeout("db", 7, "db-1");

        await ShowsAsync(edge, "db-1", "edge-1");
    }

    [Fact]
    public async Task Entry_RewrittenForOtherProxies_LosesItsName()
    {
        var web = await StartAsync();
        _mesh.Configure("'Kind':'terminating-gateway','Name':'out','Services':[{'Name':'api'}]", "linked");
        await ShowsAsync(web, "linked");

        _mesh.Configure("'Kind':'terminating-gateway','Name':'out','Services':[{'Name':'x'}]", "unlinked");
        await ShowsAsync(web, "unlinked");
        _mesh.Configure("'Kind':'terminating-gateway','Name':'out','Services':[{'Name':'y'}]", "elsewhere");

        await ShowsAsync(web);
    }

    [Fact]
    public async Task TerminatingGateway_WithAWildcard_IsShownAtTheCallersOfOutsideServices()
    {
        var outside = new ServiceInstance { Node = "n1", Id = "billing", Name = "billing", Port = 443 };
        _mesh.Mesh.Apply(new Register { Node = new Node { Name = "n1", Address = "10.0.0.1" }, Services = [outside] });
        _mesh.Mesh.Register("db", 8082, upstreams: TestMesh.To("billing", 5001));
        var web = await StartAsync();
        var db = await _mesh.ConnectAsync("", "db");

        _mesh.Configure("'Kind':'terminating-gateway','Name':'out','Services':[{'Name':'*'}]", "linked");
        Annotate("web", "web-1");

        await ShowsAsync(db, "linked");
        await ShowsAsync(web, "web-1");
    }

    [Fact]
    public async Task TransparentProxy_ShowsTheNamesOfTheServicesThatItHasLoaded()
    {
        var web = await StartTransparentAsync();
        Annotate("api", "api-1");
        await ShowsAsync(web, "api-1");

        SetTimeout("db", 7, "db-1");
        SetTimeout("api", 8, "api-2");
        await ShowsAsync(web, "api-2", "api-1");
        Assert.Equal(TimeSpan.FromSeconds(8), TimeoutOf(web.Snapshot, "api"));

        await web.Client.Services.LoadServicesAsync(["db"]);
        await ShowsAsync(web, "api-2", "db-1", "api-1");
        Annotate("api", "api-3");
        await ShowsAsync(web, "api-3", "api-2", "db-1");
    }

    [Fact]
    public async Task TransparentProxy_NeverShowsANameBeforeItsContent()
    {
        var web = await StartTransparentAsync();

        for (var seconds = 1; seconds <= 30; seconds++)
        {
            SetTimeout("api", seconds, $"r{seconds}");
            await ShowsAsync(web, $"r{seconds}");
            Assert.Equal(seconds, TimeoutOf(web.Snapshot, "api").TotalSeconds);
        }
    }

    [Fact]
    public async Task TransparentProxy_Reconnecting_KeepsItsNamesWithoutAGap()
    {
        SetTimeout("api", 7, "api-1");
        var web = await StartTransparentAsync();
        await ShowsAsync(web, "api-1");

        await _mesh.StartAsync();
        await Eventually.TrueAsync(() => _mesh.Service.ConnectedProxies.Any(p => p.LoadedServices.Any()), () => web.Client.State);
        Annotate("web", "web-1");

        await ShowsAsync(web, "web-1", "api-1");
        Assert.Equal(["web-1", "api-1"], Assert.Single(_mesh.Revisions));
    }

    private static string[] NamesOf(TestProxy proxy) => [.. proxy.Client.State.Configuration.Revisions];

    private static TimeSpan TimeoutOf(ProxySnapshot snapshot, string service) =>
        snapshot.Clusters[TestMesh.ClusterOf(service)].ConnectTimeout;

    private static Task ShowsAsync(TestProxy proxy, params string[] names) => Eventually.TrueAsync(
        () => NamesOf(proxy).SequenceEqual(names),
        () => $"[{string.Join(", ", NamesOf(proxy))}] {string.Concat(proxy.Client.State.Types.Select(type => type.LastRefusal))}");

    private async Task<TestProxy> StartAsync()
    {
        await _mesh.StartAsync();
        return await _mesh.ConnectAsync("n1", "web");
    }

    /// <summary>Web has called api, but not db.</summary>
    private async Task<TestProxy> StartTransparentAsync()
    {
        _mesh.Configure("'Kind':'proxy-defaults','Name':'global','Mode':'transparent','Config':{'protocol':'http'}");
        _mesh.Mesh.Register("web", 8080);
        var web = await StartAsync();
        await web.Client.Services.LoadServicesAsync(["api"]);
        await Eventually.TrueAsync(() => _mesh.Service.ConnectedProxies.Any(p => p.LoadedServices.Any()), () => web.Client.State);
        return web;
    }

    private void SetTimeout(string service, int seconds, string? revision) =>
        _mesh.Configure($"'Kind':'service-resolver','Name':'{service}','ConnectTimeout':'{seconds}s'", revision);

    /// <summary>A write that changes no proxy's resources.</summary>
    private void Annotate(string service, string revision) =>
        _mesh.Configure($"'Kind':'service-defaults','Name':'{service}','Meta':{{'write':'{++_writes}'}}", revision);
}
