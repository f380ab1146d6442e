using System.Collections.Concurrent;
using System.Security.Cryptography;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Bench.Rollouts;

/// <summary>How long a caller is exposed to a bad route that was applied with <c>--guard</c>.</summary>
internal static class RolloutFigures
{
    private const int Rate = 50;
    private const string Nowhere = """{"Service":"api-next"}""";
    private const string OldRoute = "old route";

    public static readonly IReadOnlyList<Part> Parts =
    [
        PartOf("broken", "A route that fails every call", Nowhere, "at most 15"),
        PartOf("leader", "A route that fails every call, leader killed", Nowhere, "at most 15", killsLeader: true),
        PartOf("errors", "A route that raises errors from 0.1% to 5%", """{"PrefixRewrite":"/flaky"}""", "at most 60"),
    ];

    /// <summary>The servers' default.</summary>
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(5);

    private static Part PartOf(string name, string title, string destination, string goal, bool killsLeader = false) =>
        new(name, [], async (run, cancel) =>
        {
            List<double> seconds = [];
            for (var round = 0; round < run.Options.Rounds; round++)
            {
                var phase = ReportInterval * round / run.Options.Rounds;
                seconds.Add((await MeasureAsync(run, destination, phase, killsLeader, cancel)).TotalSeconds);
                await run.Output.WriteLineAsync($"{name}, started {phase.TotalSeconds:0.#} s after a report: {seconds[^1]:0.0} s", cancel);
            }

            return [new FigureRow($"{title}: time in effect", "s", Spread.Of(seconds), goal)];
        });

    /// <summary>Uses a new mesh, because an earlier round's errors would be part of the baseline.</summary>
    private static async Task<TimeSpan> MeasureAsync(
        PartRun run, string destination, TimeSpan phase, bool killsLeader, CancellationToken cancel)
    {
        await using var app = await FakeApp.StartAsync(RespondAsync);
        await using var mesh = await RolloutMesh.StartAsync();
        using var api = await mesh.AddServiceAsync("api", app.Port);
        var token = await mesh.TokenAsync("api");
        await using var caller = new Caller(api, run.Time);
        await Task.Delay(run.Options.Warmup, run.Time, cancel);
        await mesh.ReportedAsync("api", caller.Calls.Count + 1).WaitAsync(cancel);
        await Task.Delay(phase, run.Time, cancel);
        caller.Calls.Clear();

        await using var apply = mesh.Ctl(token, "config", "apply", mesh.RouterFile("api", destination), "--guard");
        if (killsLeader)
        {
            await Eventually.TrueAsync(() => caller.Calls.Any(call => call.IsRerouted), () => apply.Output).WaitAsync(cancel);
            await mesh.Cluster.KillAsync(await mesh.Cluster.LeaderAsync());
        }

        if (await apply.WaitForExitAsync().WaitAsync(cancel) != 1 || !apply.Output.Contains(" reverted: ", StringComparison.Ordinal))
            throw new BenchException($"the route was not reverted: {apply.Output}");
        await Eventually.TrueAsync(() => !caller.Calls.TakeLast(Rate).Any(call => call.IsRerouted), () => apply.Output).WaitAsync(cancel);
        var rerouted = caller.Calls.Where(call => call.IsRerouted).Select(call => call.Sent).ToList();
        return run.Time.GetElapsedTime(rerouted.Min(), rerouted.Max());
    }

    private static Task RespondAsync(HttpContext context)
    {
        var isFlaky = context.Request.Path == "/flaky";
        if (RandomNumberGenerator.GetInt32(1000) < (isFlaky ? 50 : 1))
            context.Response.StatusCode = 500;
        return context.Response.WriteAsync(isFlaky ? "new route" : OldRoute);
    }

    /// <summary>Sends requests on a fixed schedule, whether or not earlier ones have ended.</summary>
    private sealed class Caller : IAsyncDisposable
    {
        private readonly PeriodicTimer _timer;
        private readonly Task _running;

        public Caller(HttpClient api, TimeProvider time)
        {
            _timer = new PeriodicTimer(TimeSpan.FromSeconds(1) / Rate, time);
            _running = RunAsync(api, time);
        }

        public ConcurrentQueue<(long Sent, bool IsRerouted)> Calls { get; } = new();

        public async ValueTask DisposeAsync()
        {
            _timer.Dispose();
            await _running;
        }

        private async Task RunAsync(HttpClient api, TimeProvider time)
        {
            List<Task> calls = [];
            var start = time.GetTimestamp();
            while (await _timer.WaitForNextTickAsync())
            {
                while (calls.Count < time.GetElapsedTime(start).TotalSeconds * Rate)
                    calls.Add(CallAsync(api, time.GetTimestamp()));
            }

            await Task.WhenAll(calls);
        }

        private async Task CallAsync(HttpClient api, long sent)
        {
            using var response = await api.GetAsync("/");
            Calls.Enqueue((sent, await response.Content.ReadAsStringAsync() != OldRoute));
        }
    }
}
