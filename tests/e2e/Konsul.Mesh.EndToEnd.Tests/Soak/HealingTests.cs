using System.Diagnostics;
using Konsul.Mesh.EndToEnd.Tests.Deployments;

namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary>
/// <c>make soak</c>, second part: pairs of <see cref="SlowFaults"/> on an <see cref="AgingMesh"/>, judged only from outside. Within 60 s
/// after each round everything serves, and nothing has been restarted. See also <see cref="DenyOracle"/> and <see cref="DiagnosisOracle"/>.
/// </summary>
public sealed class HealingTests(ITestOutputHelper output)
{
    private const int MinSeconds = 36;
    private static readonly TimeSpan RecoveryLimit = TimeSpan.FromSeconds(60);

    /// <summary>The time for a fault to be injected, and at the end for the check to be asked.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(4);

    private readonly SoakRun _run = new(output);
    private readonly List<TimeSpan> _recoveries = [];
    private readonly HashSet<string> _kinds = [];

    [Fact]
    public async Task Soak_Healing()
    {
        await using var mesh = new AgingMesh(await Deployment.CreateAsync());
        await mesh.StartAsync();
        await using var alerts = ShippedAlerts.Start(mesh.Deployment);
        var (denies, diagnosis) = (new DenyOracle(mesh), new DiagnosisOracle(mesh, alerts, _run));
        var calls = new CallInvariant(mesh.Deployment.Web, "/", SoakMesh.Apis, perSecond: 5);
        using var stop = new CancellationTokenSource();
        var calling = Task.Run(() => calls.RunAsync(stop.Token));
        try
        {
            await diagnosis.UntilSilentAsync();
            var clock = Stopwatch.StartNew();
            var pairs = SoakRun.Deal(new SlowFaults(mesh, _run.Random).Draw, size: () => 2);
            foreach (var faults in pairs.TakeWhile(_ => clock.Elapsed < _run.Duration))
            {
                var round = $"healing round {_recoveries.Count + 1} of {string.Join(", ", faults.Select(f => f.Name))}";
                _run.Log(round);
                if (faults[0].IsOutage)
                    calls.ExemptAll();
                else if (faults.Exists(fault => fault.Claims.Contains(Fault.Instance)))
                    calls.ExemptInFlight();

                await RunFaultsAsync(faults, denies, diagnosis, round);
                await RecoverAsync(mesh, round);
                if (faults[0].IsOutage)
                    calls.ExemptInFlight();
                await _run.CollectAsync([calls], round);
                await diagnosis.UntilSilentAsync();
            }
        }
        finally
        {
            await stop.CancelAsync();
            await calling;
            SoakRun.SaveLogs(mesh.Deployment, "healing-end");
        }

        output.WriteLine($"soak on healing: {_recoveries.Count} rounds, {_kinds.Count} kinds of fault, {mesh.Issuer.Renewals} renewals of "
            + $"the CA, longest recovery {_recoveries.Max().TotalSeconds:0.0} s, slowest deny {denies.Slowest.TotalSeconds:0.0} s; "
            + calls.Summary);
        _run.AssertNoViolation();
    }

    private async Task RunFaultsAsync(List<Fault> faults, DenyOracle denies, DiagnosisOracle diagnosis, string round)
    {
        _kinds.UnionWith(faults.Select(fault => fault.Kind));
        var claims = faults.SelectMany(fault => fault.Claims).ToList();
        var duration = TimeSpan.FromSeconds(Math.Max(MinSeconds, faults.Max(fault => fault.MinSeconds)));
        var running = Task.WhenAll(faults.Select(fault => fault.RunAsync(duration)));
        var nearlyOver = Task.Delay(duration - Margin);

        await Task.Delay(Margin);
        if (!claims.Contains(Fault.Timing) && await denies.JudgeAsync(cutOff: claims) is { } stale)
            _run.Violate(round, stale);

        await nearlyOver;
        foreach (var violation in await diagnosis.JudgeAsync(faults))
            _run.Violate(round, violation);

        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!running.IsCompletedSuccessfully)
            _run.Violate(round, running.Exception?.Message ?? "a fault was canceled");
    }

    /// <summary>A program that has exited, or a mesh that does not serve within two minutes, ends the run.</summary>
    private async Task RecoverAsync(AgingMesh mesh, string round)
    {
        _run.Log("healed");
        _recoveries.Add(await mesh.Deployment.UntilServingAsync());
        if (_recoveries[^1] > RecoveryLimit)
            _run.Violate(round, $"recovery took {_recoveries[^1].TotalSeconds:0.0} s");
    }
}
