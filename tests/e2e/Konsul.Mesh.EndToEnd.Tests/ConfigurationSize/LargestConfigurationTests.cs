using System.Runtime.Versioning;

namespace Konsul.Mesh.EndToEnd.Tests.ConfigurationSize;

/// <summary>No configuration that the servers accept kills a proxy. The kernel enforces the limit here.</summary>
[SupportedOSPlatform("linux")]
public sealed class LargestConfigurationTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string NeedsMemory = "needs a memory limit of";

    private CappedMesh _mesh = null!;

    public static TheoryData<string> UpstreamFields => [.. LargeEntries.OfUpstream.Keys];

    public static TheoryData<string> OwnFields => [.. LargeEntries.OfOwnService.Keys];

    public static TheoryData<string> GatewayFields => [.. LargeEntries.OfGateway.Keys];

    public async ValueTask InitializeAsync() => _mesh = await CappedMesh.StartAsync();

    public ValueTask DisposeAsync() => _mesh?.DisposeAsync() ?? default;

    [Theory]
    [MemberData(nameof(UpstreamFields))]
    public async Task Upstreams_AreHeldOrRefused(string field)
    {
        await _mesh.AddSidecarAsync();

        await FillAndEditAsync(LargeEntries.OfUpstream[field]);
    }

    [Theory]
    [InlineData("prefixes")]
    [InlineData("response body")]
    [InlineData("routes times split headers")]
    [InlineData("subsets with maglev")]
    public async Task UpstreamsInADirectory_AreHeldOrRefused(string field)
    {
        await _mesh.AddSidecarAsync(isTransparent: true);
        foreach (var service in CappedMesh.Others.Take(CappedMesh.Others.Length / 2))
        {
            using var loading = await _mesh.CallAsync(service);
        }

        await FillAndEditAsync(LargeEntries.OfUpstream[field]);
    }

    [Theory]
    [MemberData(nameof(GatewayFields))]
    public async Task RoutesOfAGateway_AreHeldOrRefused(string field)
    {
        await _mesh.AddGatewayAsync();

        await FillAndEditAsync(LargeEntries.OfGateway[field]);
    }

    [Theory]
    [MemberData(nameof(OwnFields))]
    public async Task OwnService_IsHeldOrRefused(string field)
    {
        var entries = LargeEntries.OfOwnService[field];
        await _mesh.AddSidecarAsync();

        foreach (var count in (int[])[entries.Largest / 4, entries.Largest / 2, entries.Largest])
        {
            await WriteAsync(entries, CappedMesh.Capped, count, edition: 1);
            await WriteAsync(entries, CappedMesh.Capped, count, edition: 2);
            await _mesh.AssertServesAsync();
        }
    }

    /// <summary>The ring has the most points for each instance, and is built again at each change.</summary>
    [Theory]
    [InlineData("round_robin", 10_000)]
    [InlineData("maglev", 1000)]
    [InlineData("ring_hash", 200)]
    public async Task Instances_AreHeldOrRefused(string policy, int count)
    {
        var service = CappedMesh.Others[0];
        var ring = policy == "ring_hash" ? new { MinimumRingSize = 8_388_608 } : null;
        var balancer = new { Policy = policy, RingHashConfig = ring };
        await _mesh.WriteAsync(new { Kind = "service-resolver", Name = service, LoadBalancer = balancer });
        await _mesh.AddSidecarAsync();

        var parallel = new ParallelOptions { MaxDegreeOfParallelism = 16 };
        var nack = await _mesh.ChangeAsync(
            () => Parallel.ForAsync(1, count, parallel, async (instance, _) => await _mesh.RegisterAsync(service, instance)));

        Report($"{count} instances", nack);
        Assert.Null(nack);
        await _mesh.AssertServesAsync();
    }

    /// <summary>The larger count is refused. A new instance changes the table of every subset that the proxy holds.</summary>
    [Theory]
    [InlineData(70)]
    [InlineData(150)]
    public async Task InstancesOfManyHashTables_ComeAndGo(int subsets)
    {
        var service = CappedMesh.Others[0];
        await _mesh.AddSidecarAsync();
        await WriteAsync(LargeEntries.OfUpstream["subsets with maglev"], service, subsets, edition: 1);

        for (var instance = 1; instance <= 5; instance++)
        {
            Report($"instance {instance}", await _mesh.ChangeAsync(() => _mesh.RegisterAsync(service, instance)));
            await _mesh.AssertServesAsync();
        }
    }

    /// <summary>Nearly every character of these cookies leads to a state of the pattern's DFA that no earlier one has.</summary>
    [Fact]
    public async Task APatternWithMillionsOfStates_AndRandomCookies_AreServed()
    {
        var match = new { HTTP = new { Header = new[] { new { Name = "Cookie", Regex = ".*[0-9][0-9a-f]{31};.*" } } } };
        await _mesh.WriteAsync(LargeEntries.Router("api", [new { Match = match, Response = new { StatusCode = 418 } }]));
        await _mesh.AddSidecarAsync();
        var random = new Random(104);

        for (var call = 0; call < 300; call++)
        {
            using var response = await _mesh.CallAsync("api", cookie: random.GetHexString(4096, lowercase: true));
            Assert.True(response.IsSuccessStatusCode);
        }

        await _mesh.AssertServesAsync();
    }

    /// <summary>Writes the largest entry and an edit of it. Then fills the proxy with smaller ones, and edits each of those.</summary>
    private async Task FillAndEditAsync(LargeEntries entries)
    {
        await WriteAsync(entries, CappedMesh.Others[0], entries.Largest, edition: 1);
        await WriteAsync(entries, CappedMesh.Others[0], entries.Largest, edition: 2);
        await _mesh.AssertServesAsync();

        List<string> written = [];
        var smaller = Math.Max(1, entries.Largest / 4);
        foreach (var service in CappedMesh.Others.Skip(1))
        {
            written.Add(service);
            if (!await WriteAsync(entries, service, smaller, edition: 1))
            {
                break;
            }
        }

        foreach (var service in written)
        {
            await WriteAsync(entries, service, smaller, edition: 2);
        }

        await _mesh.AssertServesAsync();
    }

    /// <returns>Whether the proxy holds all of its configuration.</returns>
    private async Task<bool> WriteAsync(LargeEntries entries, string name, int count, int edition)
    {
        var nack = await _mesh.ChangeAsync(() => _mesh.WriteAsync(entries.Create(name, count, edition)));
        Report($"{name}, {count}, edition {edition}", nack);
        Assert.Contains(NeedsMemory, nack ?? NeedsMemory, StringComparison.Ordinal);
        return nack is null;
    }

    private void Report(string change, string? nack) =>
        output.WriteLine($"{change}: {_mesh.Proxy.Process.PrivateMemory() >> 20} MiB. {nack}");
}
