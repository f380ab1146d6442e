using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>Instances of api, three at first, behind sidecars that share limits in a real Redis with a replica, and a caller.</summary>
internal sealed class LimitedMesh : IAsyncDisposable
{
    private const int AtFirst = 3;
    private readonly PartRun _run;
    private readonly Dictionary<string, FaultyApp> _apps = [];
    private readonly Dictionary<string, KonsulSidecar> _sidecars = [];
    private readonly int[] _ports = [FreePorts.Next(), FreePorts.Next()];
    private readonly ProgramProcess?[] _redis = new ProgramProcess?[2];
    private int _primary;

    private LimitedMesh(PartRun run) => _run = run;

    /// <summary>The current primary.</summary>
    public ProgramProcess Redis => _redis[_primary]!;

    private IEnumerable<KonsulSidecar> OfApi => _sidecars.Where(s => s.Key != "web").Select(s => s.Value);

    /// <summary>Where the caller reaches api.</summary>
    public Uri Api { get; private set; } = null!;

    public static async Task<LimitedMesh> StartAsync(PartRun run, CancellationToken cancel)
    {
        var mesh = new LimitedMesh(run);
        try
        {
            mesh.StartRedis();
            mesh.StartReplica();
            for (var i = 0; i < AtFirst; i++)
            {
                await mesh.JoinAsync($"api-{i}", cancel);
            }

            var port = FreePorts.Next();
            await run.Server.RegisterAsync("web", "web", FreePorts.Next(), [("api", port)], cancel);
            await mesh.StartSidecarAsync("web", cancel);
            mesh.Api = new Uri($"http://127.0.0.1:{port}/");
            await Http.WaitForAsync(mesh._sidecars["web"].Process, mesh.Api, TimeSpan.FromSeconds(15), run.Time, cancel);
            return mesh;
        }
        catch
        {
            await mesh.DisposeAsync();
            throw;
        }
    }

    public async Task JoinAsync(string id, CancellationToken cancel)
    {
        _apps[id] = new FaultyApp(_run.Time);
        await _run.Server.RegisterAsync(id, "api", _apps[id].Port, [], cancel);
        await StartSidecarAsync(id, cancel);
    }

    public async Task LeaveAsync(string id, CancellationToken cancel)
    {
        await _run.Server.PutAsync($"agent/service/deregister/{id}", null, cancel);
        _sidecars.Remove(id, out var sidecar);
        await sidecar!.Process.EndAsync(Signal.Terminate);
        _apps.Remove(id, out var app);
        app!.Dispose();
    }

    /// <summary>Kills it, where it runs, and starts another one.</summary>
    public async Task StartSidecarAsync(string id, CancellationToken cancel)
    {
        if (_sidecars.Remove(id, out var old))
        {
            await old.Process.EndAsync(Signal.Kill);
        }

        _sidecars[id] = await KonsulSidecar.StartAsync(
            _run.Options.KonsulBin, _run.Folder, id, _run.Server, ["--sidecar-for", id, "--redis", string.Join(',', _ports.Select(p => $"127.0.0.1:{p}"))], _run.Time, cancel);
    }

    /// <summary>Starts the primary without data.</summary>
    public void StartRedis() => StartRedis(_primary);

    public async Task KillRedisAsync()
    {
        await Redis.EndAsync(Signal.Kill);
        _redis[_primary] = null;
    }

    /// <summary>Promotes the replica after the primary was killed.</summary>
    public async Task PromoteAsync()
    {
        _primary = 1 - _primary;
        await RedisAsync("REPLICAOF", "NO", "ONE");
    }

    public void StartReplica() => StartRedis(1 - _primary, "--replicaof", "127.0.0.1", Port(_primary));

    /// <summary>The limits of api from now on; returns when all its sidecars hold them and reach Redis.</summary>
    public async Task LimitAsync(CancellationToken cancel, params JsonObject[] limits)
    {
        await _run.Server.PutAsync("config", new JsonObject { ["Kind"] = "rate-limit", ["Name"] = "api", ["Limits"] = new JsonArray([.. limits]) }, cancel);
        foreach (var sidecar in OfApi)
        {
            await Poll.UntilAsync(
                "rate limits applied",
                async token =>
                {
                    var page = await StatusAsync(sidecar, token);
                    var names = ((JsonArray)page["limits"]!).Select(l => (string?)l!["limit"]);
                    return (string?)page["redis"] == "up" && names.SequenceEqual(limits.Select(l => (string?)l["Name"])) ? null : page.ToJsonString();
                },
                TimeSpan.FromSeconds(10), _run.Time, cancel);
        }
    }

    /// <summary>Whether all of api's sidecars reach Redis.</summary>
    public async Task<bool> ReachesRedisAsync(CancellationToken cancel)
    {
        var pages = await Task.WhenAll(OfApi.Select(s => StatusAsync(s, cancel)));
        return pages.All(p => (string?)p["redis"] == "up");
    }

    /// <summary>How long limits have held requests up, at all of api's sidecars that run.</summary>
    /// <returns>Upper bounds in seconds, ascending, with how many took no longer.</returns>
    public async Task<SortedDictionary<double, double>> DecisionsAsync(CancellationToken cancel)
    {
        var counts = new SortedDictionary<double, double>();
        foreach (var (series, value) in await MetricsAsync("konsul_proxy_ratelimit_duration_seconds_bucket", cancel))
        {
            var bound = series.Split("le=\"")[1].Split('"')[0];
            var most = bound == "+Inf" ? double.PositiveInfinity : double.Parse(bound, CultureInfo.InvariantCulture);
            counts[most] = counts.GetValueOrDefault(most) + value;
        }

        return counts;
    }

    /// <summary>Redis calls by all of api's sidecars, including failed ones.</summary>
    public async Task<double> RedisCallsAsync(CancellationToken cancel) =>
        (await MetricsAsync("konsul_proxy_redis_duration_seconds_count", cancel)).Concat(await MetricsAsync("konsul_proxy_redis_failures_total", cancel)).Sum(m => m.Value);

    /// <summary>Rate limit calls that Redis has served.</summary>
    public async Task<double> ServedRedisCallsAsync()
    {
        var lines = (await RedisAsync("INFO", "commandstats")).Split('\n').Where(l => l.StartsWith("cmdstat_eval", StringComparison.Ordinal));
        return lines.Sum(l => double.Parse(l.Split("calls=")[1].Split(',')[0], CultureInfo.InvariantCulture));
    }

    /// <summary>Requests with the same x-key go to the same instance from now on.</summary>
    public Task SpreadByKeyAsync(CancellationToken cancel) => _run.Server.PutAsync("config", new JsonObject
    {
        ["Kind"] = "service-resolver",
        ["Name"] = "api",
        ["LoadBalancer"] = new JsonObject
        {
            ["Policy"] = "ring_hash",
            ["HashPolicies"] = new JsonArray(new JsonObject { ["Field"] = "header", ["FieldValue"] = "x-key" }),
        },
    }, cancel);

    /// <summary>Asks the primary.</summary>
    public async Task<string> RedisAsync(params string[] command) =>
        (await Tool.RunAsync("redis-cli", ["-p", Port(_primary), .. command], TimeSpan.FromSeconds(10), CancellationToken.None)).Output.Trim();

    public async ValueTask DisposeAsync()
    {
        foreach (var sidecar in _sidecars.Values)
        {
            await sidecar.Process.DisposeAsync();
        }

        foreach (var redis in _redis.OfType<ProgramProcess>())
        {
            await redis.DisposeAsync();
        }

        foreach (var app in _apps.Values)
        {
            app.Dispose();
        }
    }

    private void StartRedis(int which, params string[] role) => _redis[which] = ProgramProcess.StartMeasured(
        "redis-server", "redis-server",
        ["--port", Port(which), "--bind", "127.0.0.1", "--dir", Directory.CreateDirectory(Path.Combine(_run.Folder, $"redis-{which}")).FullName, "--save", "", "--appendonly", "no",
            "--enable-debug-command", "local", "--repl-diskless-sync-delay", "0", .. role]);

    private string Port(int which) => _ports[which].ToString(CultureInfo.InvariantCulture);

    private async Task<List<(string Series, double Value)>> MetricsAsync(string name, CancellationToken cancel)
    {
        var pages = await Task.WhenAll(OfApi.Select(s => Http.Client.GetStringAsync(new Uri($"http://127.0.0.1:{s.AdminPort}/metrics"), cancel)));
        return [.. pages.SelectMany(p => p.Split('\n')).Where(l => l.StartsWith(name, StringComparison.Ordinal))
            .Select(l => (l, double.Parse(l[(l.LastIndexOf(' ') + 1)..], CultureInfo.InvariantCulture)))];
    }

    private static async Task<JsonObject> StatusAsync(KonsulSidecar sidecar, CancellationToken cancel) =>
        (JsonObject)JsonNode.Parse(await Http.Client.GetStringAsync(new Uri($"http://127.0.0.1:{sidecar.AdminPort}/ratelimits"), cancel))!;
}
