using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>The impact of Redis faults on requests. Each request is subject to a leased and an exact limit.</summary>
internal static class RedisFigures
{
    private const double Long = 0.005;
    private static readonly TimeSpan Notice = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Trouble = TimeSpan.FromSeconds(2);

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        await using var mesh = await LimitedMesh.StartAsync(run, cancel);
        await mesh.LimitAsync(cancel, LimitFigures.Limit("own", 100_000, "1s", "local"), LimitFigures.Limit("own-too", 100_000, "1s", "local"));
        await MeasureAsync("warm-up", null, null);
        var alone = await MeasureAsync("not used", null, null);
        await mesh.LimitAsync(cancel, LimitFigures.Limit("leased", 100_000, "1s", "leased"), LimitFigures.Limit("exact", 100_000, "1s", "exact"));
        return
        [
            .. alone,
            .. await MeasureAsync("healthy", null, null),
            .. await MeasureAsync("repeated 100 ms pauses", null, async () =>
            {
                for (var i = 0; i < 16; i++)
                {
                    await mesh.RedisAsync("DEBUG", "SLEEP", "0.1");
                }
            }),
            .. await MeasureAsync("unresponsive for 2 s", () => SendAsync(Signal.Stop), () => SendAsync(Signal.Continue)),
            .. await MeasureAsync("data and scripts flushed", null, async () =>
            {
                await mesh.RedisAsync("FLUSHALL");
                await mesh.RedisAsync("SCRIPT", "FLUSH");
            }),
            .. await MeasureAsync("killed, restarted empty after 2 s", mesh.KillRedisAsync, () =>
            {
                mesh.StartRedis();
                return Task.CompletedTask;
            }),
            .. await MeasureAsync("killed, replica promoted after 2 s", mesh.KillRedisAsync, mesh.PromoteAsync),
        ];

        Task SendAsync(Signal signal) => Task.Run(() => mesh.Redis.Send(signal), cancel);

        Task PauseAsync(TimeSpan time) => Task.Delay(time, run.Time, cancel);

        async Task<IReadOnlyList<FigureRow>> MeasureAsync(string what, Func<Task>? leaves, Func<Task>? comesBack)
        {
            using var load = new OpenLoop(mesh.Api, 1000, run.Time);
            var running = load.RunAsync(TimeSpan.FromSeconds(5), cancel);
            await PauseAsync(TimeSpan.FromSeconds(1));
            await (leaves?.Invoke() ?? Task.CompletedTask);
            await PauseAsync(Notice);
            var (slow, asked) = (await LongDecisionsAsync(), await mesh.RedisCallsAsync(cancel));
            await PauseAsync(Trouble);
            asked = await mesh.RedisCallsAsync(cancel) - asked;
            await (comesBack?.Invoke() ?? Task.CompletedTask);
            var over = run.Time.GetTimestamp();
            await Poll.UntilAsync(
                "all proxies reach Redis", async token => await mesh.ReachesRedisAsync(token) ? null : "not yet", TimeSpan.FromSeconds(10), run.Time, cancel, TimeSpan.FromMilliseconds(10));
            var back = run.Time.GetElapsedTime(over).TotalMilliseconds;
            await running;
            FigureRow[] rows =
            [
                new($"1,000 requests/s, Redis: {what}: maximum latency", "ms", Spread.Of([load.Answered.Percentile(100)]), null),
                new($"… decisions slower than 5 ms out of {load.Answered.Count:N0}, excluding the first 100 ms", "",
                    Spread.Of([await LongDecisionsAsync() - slow]), null),
                .. leaves is null
                    ? (FigureRow[])[]
                    : [new("… Redis calls that could block a request, 100 ms to 2 s into the fault", "", Spread.Of([asked]), "0")],
                .. comesBack is null
                    ? (FigureRow[])[]
                    : [new("… time until all proxies use Redis again", "ms", Spread.Of([back]), "< 1000 ms")],
                new("… failed requests", "", Spread.Of([load.Failed]), "0"),
            ];
            await run.Output.WriteLineAsync(
                $"  {what}: {string.Join("; ", rows.Select(r => $"{r.Value.Median:0.#} {r.Unit}"))}; {load.Problem}", cancel);
            return rows;
        }

        async Task<double> LongDecisionsAsync()
        {
            var decisions = await mesh.DecisionsAsync(cancel);
            return decisions[double.PositiveInfinity] - decisions[Long];
        }
    }
}
