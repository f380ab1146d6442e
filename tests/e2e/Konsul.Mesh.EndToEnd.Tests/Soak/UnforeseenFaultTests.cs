using System.Diagnostics;
using System.Text.RegularExpressions;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary>
/// <c>make soak</c>, for <see cref="OutsideFaults"/>. Whenever a client's calls have failed for 30 s, the check fails and names both
/// services, and an alert fires. Streams, long polls and a rolling restart raise nothing, and neither does a fault that has ended.
/// </summary>
public sealed class UnforeseenFaultTests(ITestOutputHelper output)
{
    /// <summary>The client's 30 s, and its patience before the first failure.</summary>
    private static readonly TimeSpan JudgedAfter = TimeSpan.FromSeconds(33);

    private readonly SoakRun _run = new(output);
    private int _rounds;
    private int _outages;
    private int _withCause;
    private int _named;
    private int _namedFirst;

    [Fact]
    public async Task Soak_Unforeseen()
    {
        await using var mesh = new WatchedMesh(await Deployment.CreateAsync());
        await mesh.StartAsync();
        await using var alerts = ShippedAlerts.Start(mesh.Deployment);
        var client = new ImpatientClient(mesh.Deployment.Web);
        using var stop = new CancellationTokenSource();
        var calling = Task.Run(() => client.RunAsync(stop.Token));
        try
        {
            await JudgeRollingRestartAsync(mesh);
            var clock = Stopwatch.StartNew();
            var faults = SoakRun.Deal(new OutsideFaults(mesh, client, _run.Random).Draw, size: () => 1).Select(round => round[0]);
            foreach (var fault in faults.TakeWhile(_ => clock.Elapsed < _run.Duration))
            {
                await UntilSilentAsync(mesh, alerts);
                var running = fault.RunAsync(JudgedAfter + TimeSpan.FromSeconds(4));
                await Task.Delay(JudgedAfter);
                await JudgeAsync(fault, mesh, alerts, client.KeepsFailing);
                await running;
            }

            await UntilSilentAsync(mesh, alerts);
        }
        finally
        {
            await stop.CancelAsync();
            await calling;
            SoakRun.SaveLogs(mesh.Deployment, $"unforeseen-{SoakRun.Seed}");
        }

        output.WriteLine($"soak on unforeseen faults: {_rounds} rounds, calls kept failing in {_outages}; "
            + $"the check named the true cause of {_named} of the {_withCause} faults that do harm, and named it first for {_namedFirst}");
        _run.AssertNoViolation();
    }

    private static Task<TimeSpan> UntilSilentAsync(WatchedMesh mesh, ShippedAlerts alerts) =>
        Deployment.UntilAsync("all is silent", async () =>
        {
            var (_, findings) = await mesh.CheckAsync();
            var noise = string.Join(" | ", findings.Concat(await alerts.FiringAsync()));
            Assert.True(noise.Length == 0, noise);
        });

    private async Task JudgeRollingRestartAsync(WatchedMesh mesh)
    {
        var restarting = RestartAsync();
        while (!restarting.IsCompleted)
        {
            // Other checks rightly mention an instance that is starting.
            var (_, findings) = await mesh.CheckAsync();
            foreach (var finding in findings.Where(finding => Regex.IsMatch(finding, "^(calls|refusals|components) ")))
                _run.Violate("a rolling restart", finding);
            await Task.Delay(TimeSpan.FromSeconds(1));
        }

        await restarting;

        async Task RestartAsync()
        {
            foreach (var unit in (string[])["api0", "api1"])
            {
                await Task.Delay(TimeSpan.FromSeconds(8));
                await mesh.Deployment.StopAsync(unit, Signal.Terminate);
                mesh.Deployment.StartAgain(unit);
            }

            await Task.Delay(TimeSpan.FromSeconds(8));
        }
    }

    private async Task JudgeAsync(Fault fault, WatchedMesh mesh, ShippedAlerts alerts, bool keepsFailing)
    {
        var round = $"round {++_rounds} of {fault.Name}";
        var ((passes, findings), firing) = (await mesh.CheckAsync(), await alerts.FiringAsync());
        var isNamed = fault.Component is { } cause && findings.Exists(finding => Regex.IsMatch(finding, cause()));
        var first = findings.Find(finding => Regex.IsMatch(finding, "^[a-z-]+ error ")) ?? findings.FirstOrDefault();
        _namedFirst += isNamed && Regex.IsMatch(first!, fault.Component!()) ? 1 : 0;
        _outages += keepsFailing ? 1 : 0;
        _withCause += fault.Component is null ? 0 : 1;
        _named += isNamed ? 1 : 0;
        _run.Log($"{round}: calls {(keepsFailing ? "fail" : "succeed")}, cause {(isNamed ? "named" : "not named")}, "
            + $"alerts: {string.Join(", ", firing)}; check: {string.Join(" | ", findings)}");

        if (keepsFailing && (passes || !findings.Exists(finding => finding.Contains("web => api", StringComparison.Ordinal))))
            _run.Violate(round, "calls keep failing, but the check passes or does not name web and api");
        if (keepsFailing && firing.Count == 0)
            _run.Violate(round, "calls keep failing, but no alert fires");
        if (fault.Component is not null && findings.Count == 0)
            _run.Violate(round, "the check is clean");
    }
}
