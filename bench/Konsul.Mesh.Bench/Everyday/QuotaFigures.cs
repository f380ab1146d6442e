using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Everyday;

/// <summary>A sidecar that holds the daily quotas of many users in Redis, against a twin with the same limit and no keys.</summary>
internal static class QuotaFigures
{
    private const int Users = 95_000;
    private const int Callers = 32;
    private const int IdleRounds = 3;
    private const double MiB = 1024 * 1024;
    private const double ChartLimit = 64 * MiB;
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(5);

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        await using var app = await NginxApp.StartAsync(run.Folder, run.Time, cancel);
        await using var redis = await RedisProcess.StartAsync();
        await using var processes = new DisposableList();
        var port = FreePorts.Next();
        await run.Server.PutAsync("config", JsonNode.Parse(KonsulPair.HttpDefaults), cancel);
        var api = await StartLimitedAsync("api");
        var twin = await StartLimitedAsync("twin");
        await run.Server.RegisterAsync("web", "web", FreePorts.Next(), [("api", port)], cancel);
        var web = await StartAsync("web");
        var address = new Uri($"http://127.0.0.1:{port}{Body.Small.Path}");
        await Http.WaitForAsync(web.Process, address, TimeSpan.FromSeconds(15), run.Time, cancel);

        var peak = await CallAsEachUserAsync(address, api, cancel);
        var calls = (await MetricsPage.ReadAsync(api.AdminPort, cancel)).Sum("konsul_proxy_redis_duration_seconds_count");
        await Task.Delay(Settling, run.Time, cancel);
        var idle = new List<(double Keys, double None)>();
        for (var round = 0; round < IdleRounds; round++)
        {
            var millicores = await Task.WhenAll(IdleMillicoresAsync(api), IdleMillicoresAsync(twin));
            idle.Add((millicores[0], millicores[1]));
        }

        var page = JsonNode.Parse(await Http.Client.GetStringAsync(new Uri($"http://127.0.0.1:{api.AdminPort}/ratelimits"), cancel))!;
        if ((int)page["limits"]![0]!["keys"]! < Users)
        {
            throw new BenchException($"the sidecar does not hold every user's key: {page.ToJsonString()}");
        }

        return
        [
            new($"Daily quotas of {Users:N0} users: the sidecar's peak private memory", "MiB", Spread.Of([peak / MiB]), "≤ 54 MiB"),
            new("… against the chart's limit", "×", Spread.Of([peak / ChartLimit]), "≤ 0.85"),
            new("… Redis calls per request in the mode leased", "", Spread.Of([calls / Users]), null),
            new("… idle CPU", "millicores", Spread.Of([.. idle.Select(r => r.Keys)]), null),
            new("… against a sidecar without keys", "×", Spread.Of([.. idle.Select(r => r.Keys / r.None)]), "≤ 3"),
        ];

        async Task<KonsulSidecar> StartLimitedAsync(string service)
        {
            // At 100 a day, a request refills in 14 minutes, so no key expires during the run.
            var entry = $$"""
                {"Kind": "rate-limit", "Name": "{{service}}",
                  "Limits": [{"Name": "daily", "Limit": 100, "Window": "24h", "Mode": "leased", "Key": ["header:x-user"]}]}
                """;
            await run.Server.PutAsync("config", JsonNode.Parse(entry), cancel);
            await run.Server.RegisterAsync(service, service, app.Port, [], cancel);
            return await StartAsync(service, "--redis", redis.Address, "--redis-timeout", "5s");
        }

        async Task<KonsulSidecar> StartAsync(string service, params string[] options)
        {
            string[] role = ["--sidecar-for", service, .. options];
            var sidecar = await KonsulSidecar.StartAsync(run.Options.KonsulBin, run.Folder, service, run.Server, role, run.Time, cancel);
            processes.Add(sidecar.Process);
            return sidecar;
        }

        async Task<double> IdleMillicoresAsync(KonsulSidecar sidecar)
        {
            var before = ProcStat.CpuMicroseconds(sidecar.Process.Id);
            await Task.Delay(IdleTime, run.Time, cancel);
            return (ProcStat.CpuMicroseconds(sidecar.Process.Id) - before) / IdleTime.TotalMilliseconds;
        }
    }

    /// <returns>The most private memory that the sidecar had, in bytes, sampled once per 250 users.</returns>
    private static async Task<long> CallAsEachUserAsync(Uri address, KonsulSidecar sidecar, CancellationToken cancel)
    {
        const int UsersPerSample = 250;
        var samples = new long[Users / UsersPerSample];
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var options = new ParallelOptions { MaxDegreeOfParallelism = Callers, CancellationToken = cancel };
        await Parallel.ForAsync(0, Users, options, async (user, token) =>
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, address) { Headers = { { "x-user", $"user-{user}" } } };
            using var response = await client.SendAsync(request, token);
            if (!response.IsSuccessStatusCode)
            {
                throw new BenchException($"user {user} got {response.StatusCode}");
            }

            if ((user + 1) % UsersPerSample == 0)
            {
                samples[user / UsersPerSample] = ProcStat.PrivateBytes(sidecar.Process.Id);
            }
        });
        return samples.Max();
    }
}
