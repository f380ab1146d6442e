using System.Globalization;
using System.Net;
using System.Runtime.Versioning;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Capacity;

/// <summary>Whatever the servers accept under the chart's limit, they can list, save, restore, open, send to a server and delete.</summary>
[SupportedOSPlatform("linux")]
public sealed class CapacityTests : IAsyncDisposable
{
    private const string Mixed = "mixed";
    private const string Marker = "/v1/kv/marker";

    private static readonly int Seed = int.Parse(Environment.GetEnvironmentVariable("SEED") ?? "1", CultureInfo.InvariantCulture);

    private readonly CappedCluster _cluster = new();
    private readonly Random _random = new(Seed);
    private readonly long _started = TimeProvider.System.GetTimestamp();

    /// <summary>RECORDS names the kinds, or is "all". By default they are the keys, and a seeded mix of every kind.</summary>
    public static TheoryData<LogEngine, string> Cases =>
    [
        .. from engine in (LogEngine[])[LogEngine.Raft, LogEngine.Etcd]
           where Environment.GetEnvironmentVariable("ENGINE") is null or "" || IsChosen(engine)
           from records in Environment.GetEnvironmentVariable("RECORDS") switch
           {
               null or "" => [RecordKind.Keys.Name, Mixed],
               "all" => RecordKind.All.Select(kind => kind.Name).Append(Mixed),
               var names => names.Split(' '),
           }
           select (engine, records),
    ];

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Servers_FilledUntilTheyRefuse_LoseNothingAndFailNoCall(LogEngine engine, string records)
    {
        if (engine == LogEngine.Etcd)
            LocalEtcd.SkipWithout();
        await _cluster.StartAsync(engine);
        await _cluster.MustAsync(HttpMethod.Put, Marker, "saved");
        await _cluster.MustAsync(HttpMethod.Put, "/v1/config", new { Kind = "service-resolver", Name = "api", ConnectTimeout = "2m" });
        var port = FreePorts.Next();
        var firstInstance = await _cluster.AddSidecarAsync("api-1", "api", "--protocol", "http");
        await _cluster.AddSidecarAsync("web-1", "web", "--upstream", $"api:{port}");
        using var caller = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
        await Eventually.HoldsAsync("web reaches api", async () => await caller.GetStringAsync("/") == "api-1");
        List<Filler> fillers = [];
        var calls = new Load(caller, pause: 10 * Load.Paced);

        await using (calls)
        {
            await StepAsync("fill", () => FillAsync(records, fillers));
            await StepAsync("save", SaveAsync);
            await StepAsync("replace an instance", async () =>
            {
                await _cluster.AddSidecarAsync("api-2", "api", "--protocol", "http");
                await Eventually.TrueAsync(() => calls.Responses.ContainsKey("api-2"), () => calls.Total);
                await firstInstance.StopAsync();
                await _cluster.MustAsync(HttpMethod.Put, "/v1/connect/intentions/exact?source=x&destination=api", new { Action = "deny" });
            });
            await StepAsync("restore", () => RestoreAsync(fillers));
            await StepAsync("crash", () => CrashAsync(fillers));
            await StepAsync("replace a server", () => ReplaceServerAsync(fillers));
            await StepAsync("empty", () => EmptyAsync(fillers));
        }

        Assert.Empty(calls.Failures);
    }

    private static bool IsChosen(LogEngine engine) =>
        string.Equals(Environment.GetEnvironmentVariable("ENGINE"), $"{engine}", StringComparison.OrdinalIgnoreCase);

    private async Task StepAsync(string name, Func<Task> step)
    {
        try
        {
            await step();
        }
        finally
        {
            var elapsed = TimeProvider.System.GetElapsedTime(_started);
            TestContext.Current.TestOutputHelper?.WriteLine($"seed {Seed}: \"{name}\" ended after {elapsed.TotalSeconds:0} s");
            _cluster.AssertNoServerHasExited();
        }
    }

    /// <summary>In a mix, each kind first takes its turn up to a random part of the quota. Then each writes until it is refused.</summary>
    private async Task FillAsync(string records, List<Filler> fillers)
    {
        var kinds = records == Mixed ? RecordKind.All.ToArray() : [RecordKind.All.Single(kind => kind.Name == records)];
        _random.Shuffle(kinds);
        fillers.AddRange(kinds.Select(kind => new Filler(_cluster, kind)));
        var turnEnds = kinds.Skip(1).Select(_ => _random.NextDouble()).Order();
        foreach (var (filler, fullness) in fillers.Zip(turnEnds))
        {
            var reached = Eventually.HoldsAsync(
                "the turn ends", async () => await _cluster.FullnessAsync() >= fullness, TimeSpan.FromMinutes(10));
            await filler.FillAsync(() => reached.IsCompleted);
            await reached;
        }

        foreach (var filler in Enumerable.Reverse(fillers))
            await filler.FillAsync();

        Assert.InRange(await _cluster.FullnessAsync(), 0.97, 1.25);
        Assert.Contains("are refused", await _cluster.Http.GetStringAsync(_cluster.At(0, "/v1/mesh/check")), StringComparison.Ordinal);
        if (records == RecordKind.Keys.Name)
            Assert.InRange((long)fillers[0].Acknowledged * RecordKind.KeysPerWrite * RecordKind.KeyBytes, 200L << 20, 256L << 20);
    }

    private async Task SaveAsync()
    {
        await using var snapshot = await _cluster.Http.GetStreamAsync(_cluster.At(_random.Next(CappedCluster.Size), "/v1/snapshot"));
        await using var file = File.Create(_cluster.SnapshotFile);
        await snapshot.CopyToAsync(file);
    }

    /// <summary>One server misses the restore, so it has its old state in memory while it gets the new one.</summary>
    private async Task RestoreAsync(List<Filler> fillers)
    {
        await _cluster.MustAsync(HttpMethod.Delete, Marker);
        var absent = _random.Next(CappedCluster.Size);
        await _cluster.Servers.StopAsync(absent);
        await _cluster.Servers.LeaderAsync(absent);

        using var archive = new StreamContent(File.OpenRead(_cluster.SnapshotFile));
        using var response = await _cluster.Http.PutAsync(_cluster.At(absent + 1, "/v1/snapshot"), archive);
        await _cluster.Servers.StartAgainAsync(absent);

        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
        Assert.Equal((HttpStatusCode.OK, "\"saved\""), await _cluster.SendAsync(absent, HttpMethod.Get, $"{Marker}?raw"));
        await AssertHeldByAsync(absent, fillers);
    }

    private async Task CrashAsync(List<Filler> fillers)
    {
        var all = Enumerable.Range(0, CappedCluster.Size).ToList();
        await Task.WhenAll(all.Select(_cluster.Servers.KillAsync));
        await Task.WhenAll(all.Select(_cluster.Servers.LaunchAgainAsync));
        await _cluster.Servers.AreReadyAsync();
        await AssertHeldByAsync(_random.Next(CappedCluster.Size), fillers);
    }

    private async Task ReplaceServerAsync(List<Filler> fillers)
    {
        var replaced = _random.Next(CappedCluster.Size);
        await _cluster.Servers.KillAsync(replaced);
        Directory.Delete(_cluster.Servers.DataDirectory(replaced), recursive: true);
        await _cluster.Servers.StartAgainAsync(replaced);
        await _cluster.Servers.AreReadyAsync();
        await AssertHeldByAsync(replaced, fillers);
    }

    private async Task EmptyAsync(List<Filler> fillers)
    {
        foreach (var filler in fillers)
            await filler.EmptyAsync();
        await _cluster.MustAsync(HttpMethod.Put, "/v1/kv/again", new string('x', 400_000));
        Assert.InRange(await _cluster.FullnessAsync(), 0, 0.05);
    }

    private static async Task AssertHeldByAsync(int server, List<Filler> fillers)
    {
        foreach (var filler in fillers)
            await filler.AssertHeldByAsync(server);
    }
}
