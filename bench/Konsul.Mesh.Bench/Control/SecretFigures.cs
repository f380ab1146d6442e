using System.Net.Http.Json;
using System.Security.Cryptography;
using Konsul.Mesh.Bench.Cluster;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Control;

/// <summary>
/// Three audited servers with ACLs: secret reads, rotation up to a sidecar's file, leader loss, and the cost of auditing.
/// </summary>
internal sealed class SecretFigures(PartRun run, CancellationToken cancel)
{
    private const string Token = "5b0e6c1d-7a42-4f38-9d15-c3a8e2f7b690";
    private const string Header = $"X-Consul-Token: {Token}";
    private const int Rounds = 5;
    private static readonly TimeSpan Round = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Warmup = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan Often = TimeSpan.FromMilliseconds(2);
    private static readonly string[] Audited = ["--audit-file", $"{KonsulCluster.Own}.audit"];

    private readonly RequestFiles _requests = new(Path.Combine(run.Folder, "requests"));
    private readonly List<FigureRow> _rows = [];

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        var figures = new SecretFigures(run, cancel);
        await using var cluster = await figures.StartAsync("secrets", Audited);
        foreach (var count in new[] { 500, 5000 })
            await figures.MeasureAsync(cluster, count);
        return figures._rows;
    }

    /// <summary>Two new clusters, so that neither has more state or warmer code.</summary>
    public static async Task<IReadOnlyList<FigureRow>> RunAuditAsync(PartRun run, CancellationToken cancel)
    {
        var figures = new SecretFigures(run, cancel);
        await using var audited = await figures.StartAsync("audited", Audited);
        await using var plain = await figures.StartAsync("plain");
        await figures.MeasureAuditAsync(audited, plain);
        return figures._rows;
    }

    private static string PathOf(int secret) => $"services/default/web/s{secret}";

    private Task<KonsulCluster> StartAsync(string name, params string[] flags) => KonsulCluster.StartAsync(
        run.Options.KonsulBin, Path.Combine(run.Folder, name), _requests, run.Time, cancel,
        flags: ["--acl-enabled", "--initial-management-token", Token, .. flags]);

    private async Task MeasureAsync(KonsulCluster cluster, int count)
    {
        await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (i, _) => await PutAsync(cluster, i));
        var follower = (await cluster.LeaderAsync(cancel) + 1) % IStoreCluster.Servers;
        await SendAsync(HttpMethod.Put, new Uri(cluster.Api(follower), $"kv/{RequestFiles.Key}"), "value");
        var paths = _requests.List(Enumerable.Range(0, count).Select(i => new Uri(cluster.Api(follower), $"secret/data/{PathOf(i)}")));
        var secrets = new StoreTarget(cluster.Api(follower), ["--h1", "-H", Header, "-i", paths]);
        foreach (var clients in new[] { 4, 1 })
        {
            var loads = await AlternateAsync(secrets, Authorized(cluster.Read(follower)), clients, Rounds, warmUp: clients > 1);
            Add($"{count} secrets, {clients} client(s): read p99 at a follower", "ms", "< 5", loads.Select(l => l.First.P99 / 1000));
            Add($"{count} secrets, {clients} client(s): relative to a KV read", "x", null, loads.Select(l => l.First.P99 / l.Second.P99));
        }

        Add($"{count} secrets: rotation to the file of a sidecar that gets all", "ms", "< 1000", await RotateAsync(cluster, count));
        Add($"{count} secrets: leader killed to the next read", "ms", "< 1000", await FailOverAsync(cluster));
    }

    private async Task<List<double>> RotateAsync(KonsulCluster cluster, int count)
    {
        var (folder, admin, took) = (Path.Combine(run.Folder, $"files-{count}"), FreePorts.Next(), new List<double>());
        await using var sidecar = ProgramProcess.StartMeasured("sidecar", Path.Combine(run.Options.KonsulBin, "konsul-proxy"),
        [
            "sidecar", "--service", "web", "--service-port", $"{run.Server.Api.Port}", "--server", $"127.0.0.1:{cluster.GrpcPort(0)}",
            "--token", Token, "--secrets-dir", folder, "--admin-addr", $"127.0.0.1:{admin}", "--inbound-addr", "127.0.0.1:0",
            "--outbound-addr", "127.0.0.1:0", "--agent-addr", "127.0.0.1:0", "--drain-timeout", "1s",
        ]);
        await Http.WaitForAsync(sidecar, new Uri($"http://127.0.0.1:{admin}/ready"), Deadline, run.Time, cancel);
        for (var i = 0; i < run.Options.Changes; i++)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), run.Time, cancel);
            var (started, file) = (run.Time.GetTimestamp(), Path.Combine(folder, PathOf(i), "password"));
            var value = await PutAsync(cluster, i);
            await Poll.UntilAsync(
                "rotation", async c => await File.ReadAllTextAsync(file, c) == value ? null : "the old value",
                Deadline, run.Time, cancel, Often);
            took.Add(run.Time.GetElapsedTime(started).TotalMilliseconds);
        }

        return took;
    }

    private async Task<List<double>> FailOverAsync(KonsulCluster cluster)
    {
        var took = new List<double>();
        for (var i = 0; i < Rounds; i++)
        {
            var leader = await cluster.LeaderAsync(cancel);
            var secret = new Uri(cluster.Api((leader + 1) % IStoreCluster.Servers), $"secret/data/{PathOf(0)}");
            var started = run.Time.GetTimestamp();
            await cluster.EndAsync(leader, Signal.Kill);
            await Poll.UntilAsync("a read", _ => SendAsync(HttpMethod.Get, secret, null), Deadline, run.Time, cancel, Often);
            took.Add(run.Time.GetElapsedTime(started).TotalMilliseconds);
            cluster.Start(leader);
            await cluster.ReadyAsync(leader, cancel);
            await Task.Delay(Round, run.Time, cancel);
        }

        return took;
    }

    private async Task MeasureAuditAsync(KonsulCluster audited, KonsulCluster plain)
    {
        var (first, second) = (await audited.LeaderAsync(cancel), await plain.LeaderAsync(cancel));
        var loads = await AlternateAsync(
            Authorized(audited.Write(first)), Authorized(plain.Write(second)), clients: 64, 6 * Rounds, warmUp: true);
        Add("KV writes without auditing, 64 clients", "1/s", null, loads.Select(l => l.Second.RequestsPerSecond));
        Add("The same with auditing, relative", "x", "> 0.9", loads.Select(l => l.First.RequestsPerSecond / l.Second.RequestsPerSecond));
    }

    private static StoreTarget Authorized(StoreTarget target) => target with { Arguments = [.. target.Arguments, "-H", Header] };

    private async Task<List<(H2Load First, H2Load Second)>> AlternateAsync(
        StoreTarget first, StoreTarget second, int clients, int rounds, bool warmUp)
    {
        var loads = new List<(H2Load, H2Load)>();
        foreach (var duration in Enumerable.Repeat(Round, rounds).Prepend(warmUp ? Warmup : Round))
        {
            loads.Add((
                await H2Load.RunAsync([first], clients, duration, run.Folder, cancel),
                await H2Load.RunAsync([second], clients, duration, run.Folder, cancel)));
        }

        return loads[1..];
    }

    private async Task<string> PutAsync(KonsulCluster cluster, int secret)
    {
        var password = RandomNumberGenerator.GetHexString(64);
        await SendAsync(
            HttpMethod.Put, new Uri(cluster.Api(0), $"secret/data/{PathOf(secret)}"), new { data = new { user = "web", password } });
        return password;
    }

    /// <summary>Returns null, as a poll that succeeds does.</summary>
    private async Task<string?> SendAsync(HttpMethod method, Uri address, object? body)
    {
        using var request = new HttpRequestMessage(method, address) { Content = body is null ? null : JsonContent.Create(body) };
        request.Headers.Add("X-Consul-Token", Token);
        using var response = await Http.Client.SendAsync(request, cancel);
        response.EnsureSuccessStatusCode();
        return null;
    }

    private void Add(string name, string unit, string? goal, IEnumerable<double> values) =>
        _rows.Add(new(name, unit, Spread.Of(values), goal));
}
