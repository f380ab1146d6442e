using System.Globalization;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit.Processes;
using Konsul.Mesh.TestKit.Wan;

namespace Konsul.Mesh.Bench.Wan;

/// <summary>Three datacenters that are joined only by their mesh gateways, under faults.</summary>
internal sealed class WanFigures(WanMesh mesh, int rounds, TimeProvider time)
{
    public static readonly IReadOnlyList<Part> Parts =
    [
        Part("gateways", figures => figures.GatewaysAsync()),
        Part("failover", figures => figures.FailoverAsync()),
        Part("replication", figures => figures.ReplicationAsync()),
        Part("trust", figures => figures.TrustAsync()),
    ];

    private static Part Part(string name, Func<WanFigures, Task<FigureRow[]>> measure) =>
        new(name, ["nginx", "ip", "nft"], async (run, _) =>
    {
        if (await WanMesh.WhyNotAsync() is { } reason)
            throw new BenchException(reason);
        await using var mesh = await WanMesh.StartAsync(programs: Path.GetFullPath(run.Options.KonsulBin));
        return await measure(new WanFigures(mesh, run.Options.Rounds, run.Time));
    });

    private static FigureRow Row(string name, string unit, IEnumerable<double> values, string? goal = null) =>
        new(name, unit, Spread.Of(values), goal);

    /// <summary>From a fault until the last request ended that failed, or that took longer than a new connection does.</summary>
    private static double OutageOf(WanLoad load, TimeSpan fault) => load.Failures
        .Concat(load.Calls.Where(c => c.Ended - c.Sent > TimeSpan.FromMilliseconds(500)))
        .Select(c => (c.Ended - fault).TotalMilliseconds).Append(0).Max();

    private async Task<FigureRow[]> GatewaysAsync()
    {
        var results = new List<string>();
        while (results.Count < 200)
            results.Add(await mesh.Dc1.CallAsync(WanRoute.ApiInDc2));
        var rows = new List<FigureRow>
        {
            Row("Requests per remote instance, of 200 for four", "", results.CountBy(r => r).Select(c => (double)c.Value), "50"),
        };
        foreach (var isFrozen in (bool[])[false, true])
        {
            var (outages, failures) = (new List<double>(), new List<double>());
            for (var gateway = 0; outages.Count < rounds; gateway = 1 - gateway)
            {
                var load = new WanLoad(mesh.Dc1, WanRoute.ApiInDc2);
                await load.UntilServedAsync("dc2", 100);
                var fault = load.Now;
                if (isFrozen)
                    mesh.Dc2[$"gateway{gateway}"].Send(Signal.Stop);
                else
                    mesh.Silence(mesh.Dc2, gateway);
                await load.UntilServedAsync("dc2", 150);
                await load.DisposeAsync();
                outages.Add(OutageOf(load, fault));
                failures.Add(load.Failures.Count());
                mesh.Heal();
                mesh.Dc2[$"gateway{gateway}"].Send(Signal.Continue);
                await Task.Delay(TimeSpan.FromSeconds(3), time);
            }

            var what = $"One of two remote gateways {(isFrozen ? "freezes" : "loses all packets")}";
            rows.AddRange(Row($"{what}: outage", "ms", outages, "< 2,000"), Row($"{what}: failed requests at 50/s", "", failures));
        }

        return [.. rows];
    }

    private async Task<FigureRow[]> FailoverAsync()
    {
        var (outages, failures) = (new List<double>(), new List<double>());
        while (outages.Count < rounds)
        {
            await using var load = new WanLoad(mesh.Dc1, WanRoute.Api);
            await load.UntilServedAsync("dc1");
            var fault = load.Now;
            await mesh.Dc1.KillAsync("api0");
            await load.UntilServedAsync("dc2");
            var first = load.Calls.Where(c => c.Result.StartsWith("dc2", StringComparison.Ordinal)).Min(c => c.Ended);
            outages.Add(Math.Max(OutageOf(load, fault), (first - fault).TotalMilliseconds));
            var restart = load.Now;
            mesh.Dc1.Restart();
            await load.UntilServedAsync("dc1");
            failures.Add(load.Failures.Count(c => c.Sent >= restart));
        }

        return
        [
            Row("Failover after the last local instance is killed", "ms", outages, "< 1,000"),
            Row("Failed requests while failing back", "", failures, "0"),
        ];
    }

    private async Task<FigureRow[]> ReplicationAsync()
    {
        var writes = new List<Task<double?>>();
        using (var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10), time))
        {
            while (writes.Count < 1000 && await timer.WaitForNextTickAsync())
                writes.Add(WriteAsync(writes.Count));
        }

        var lags = (await Task.WhenAll(writes)).OfType<double>();
        var convergence = new List<double>();
        while (convergence.Count < rounds)
        {
            var key = $"partition/{convergence.Count}";
            mesh.Silence(mesh.Dc2);
            await mesh.Dc1.PutAsync($"/v1/kv/{key}?global", "1");
            await mesh.Dc1.PutAsync($"/v1/connect/intentions/exact?source=s{convergence.Count}&destination=api", """{"Action":"deny"}""");
            await Task.Delay(TimeSpan.FromSeconds(15), time);
            mesh.Heal();
            var healed = time.GetTimestamp();
            await UntilInDc2Async($"/v1/kv/{key}?global&stale");
            await UntilInDc2Async($"/v1/connect/intentions/exact?source=s{convergence.Count}&destination=api");
            await mesh.Dc1.UntilReachesAsync(WanRoute.ApiInDc2, "dc2-api0", "dc2-api1", "dc2-api2", "dc2-api3");
            convergence.Add(time.GetElapsedTime(healed).TotalMilliseconds);
        }

        return
        [
            Row("Replication lag of global keys at 100 changes/s", "ms", lags, "< 1,000"),
            Row("Keys, intentions and traffic converge after a partition of 15 s", "ms", convergence, "< 5,000"),
        ];

        async Task<double?> WriteAsync(int number)
        {
            var (key, sent) = (string.Create(CultureInfo.InvariantCulture, $"/v1/kv/load/{number}?global"), time.GetTimestamp());
            await mesh.Dc1.PutAsync(key, new string('x', 200));
            if (number % 20 != 0)
                return null;
            await UntilInDc2Async($"{key}&stale");
            return time.GetElapsedTime(sent).TotalMilliseconds;
        }

        Task UntilInDc2Async(string path) => WanDatacenter.UntilAsync(path, () => mesh.Dc2.GetAsync(path));
    }

    private async Task<FigureRow[]> TrustAsync()
    {
        WanLoad[] loads = [new(mesh.Dc2, WanRoute.Database), new(mesh.Dc3, WanRoute.Database)];
        await mesh.RotateRootAsync(mesh.Dc1);
        await Task.Delay(TimeSpan.FromSeconds(10), time);
        await mesh.Dc1.KillAsync([.. mesh.Dc1.ServerUnits(), "gateway0"]);
        var killed = time.GetTimestamp();
        await WanDatacenter.UntilAsync("dc2 is promoted", () => mesh.Dc2.PutAsync("/v1/operator/failover?from=dc1&to=dc2"));
        await WanDatacenter.UntilAsync("dc3 follows", () => mesh.Dc3.PutAsync("/v1/kv/promoted?global", "1"));
        var promoted = time.GetElapsedTime(killed);
        await WanMesh.UntilSignedByAsync(mesh.Dc2, mesh.Dc3);
        await Task.Delay(TimeSpan.FromSeconds(20), time);
        foreach (var load in loads)
            await load.DisposeAsync();
        return
        [
            Row("From the primary's death to a global write in the third datacenter", "ms", [promoted.TotalMilliseconds]),
            Row("Handshakes during a root rotation and a promotion", "", [loads.Sum(l => l.Calls.Count)]),
            Row("Failed handshakes among them", "", [loads.Sum(l => l.Failures.Count())], "0"),
        ];
    }
}
