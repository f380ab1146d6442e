using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.Footprints;

namespace Konsul.Mesh.Discovery.Tests.Directories;

/// <summary>A transparent proxy with 6 MiB for its configuration. A service that does not fit costs it only that service.</summary>
public sealed class DirectoryBudgetTests : IAsyncDisposable
{
    private const string Api = "api.prod.dc1";

    private readonly DirectoryMesh _mesh = new() { Budget = new ConfigurationBudget(MemoryLimit: 16 << 20, BaseBytes: 6 << 20) };

    public DirectoryBudgetTests()
    {
        _mesh.Mesh.Pod("web", "prod", "10.1.0.1", [("web", 80)]);
        _mesh.Mesh.Pod("api", "prod", "10.1.0.2", [("api", 80)]);
        _mesh.Mesh.Pod("db", "prod", "10.1.0.3", [("db", 80)]);
    }

    public ValueTask DisposeAsync() => _mesh.DisposeAsync();

    /// <summary>The server withholds the second.</summary>
    [Theory]
    [InlineData(600_000)]
    [InlineData(3_000_000)]
    public async Task Update_OfALoadedService_KeepsItsRoutesAndFollowsItsInstances(int bytes)
    {
        Respond("api", 10);
        var web = await StartAsync();
        Assert.True(await web.Client.Services.LoadServicesAsync(["prod/api"]));

        Respond("api", bytes);
        await Eventually.TrueAsync(() => web.Client.State.Shortfall is not null, () => web.Client.State);
        _mesh.Mesh.Pod("api-2", "prod", "10.1.0.4", [("api", 80)]);

        await Eventually.TrueAsync(() => web.Snapshot.Endpoints[Api].Length == 2, () => web.Client.State);
        Assert.Equal(10, web.Snapshot.RouteTables[Api].Rules[0].Response!.Body.Length);
        Respond("api", 20);
        await _mesh.AssertInSyncAsync();
    }

    [Theory]
    [InlineData(600_000)]
    [InlineData(3_000_000)]
    public async Task Load_TooLarge_FailsOnlyThatServiceAndIsReported(int bytes)
    {
        Respond("api", bytes);
        var web = await StartAsync();

        Assert.False(await web.Client.Services.LoadServicesAsync(["prod/api"]));

        Assert.True(await web.Client.Services.LoadServicesAsync(["prod/db"]));
        Assert.DoesNotContain(Api, web.Snapshot.Clusters.Keys);
        var error = Assert.Single(web.Client.State.Configuration.UnloadableServices);
        Assert.Equal(("prod/api", true), (error.Service, error.FailsCalls));
        Assert.Contains("needs a memory limit of", error.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Load_AfterAnotherServiceHasShrunk_Succeeds()
    {
        Respond("api", 400_000);
        Respond("db", 400_000);
        var web = await StartAsync();
        Assert.True(await web.Client.Services.LoadServicesAsync(["prod/db"]));
        Assert.False(await web.Client.Services.LoadServicesAsync(["prod/api"]));

        Respond("db", 10);

        await _mesh.AssertInSyncAsync();
    }

    [Fact]
    public async Task Directory_LargerThanTheBudget_IsHeldInPartAndRecovers()
    {
        var services = Enumerable.Range(0, 30).Select(i => $"s{i}").ToList();
        foreach (var (i, service) in services.Index())
        {
            _mesh.Mesh.Pod(service, "prod", $"10.2.0.{i + 1}", [(service, 80)]);
            Respond(service, 400_000);
        }

        var web = await StartAsync();

        var entries = web.Client.State.Configuration.Directory!.Entries.ToList();
        Assert.Equal(services.Count + 3, entries.Count);
        Assert.InRange(entries.Sum(entry => entry.CalculateSize()), 4 << 20, 6 << 20);
        Assert.NotNull(web.Client.State.Shortfall);
        services.ForEach(service => Respond(service, 10));
        await _mesh.AssertInSyncAsync();
    }

    private void Respond(string service, int bytes) => _mesh.Configure(
        $$$"""'Kind':'service-router','Name':'{{{service}}}','Namespace':'prod',"""
        + $$$"""'Routes':[{'Response':{'StatusCode':200,'Body':'{{{new string('w', bytes)}}}'}}]""");

    private async Task<TestProxy> StartAsync()
    {
        await _mesh.StartAsync();
        return await _mesh.ConnectAsync("web", "prod/web");
    }
}
