using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts.Simulation;

/// <summary>Seeded rollouts, judged by what their callers lived through. See <see cref="CallerExperience"/>.</summary>
public sealed class HarmSimulationTests(ITestOutputHelper output)
{
    [Fact]
    public void Rollout_ThatHarmsCallers_NeverPasses() => AssertNonePasses(seeds: 10);

    [Fact]
    [Trait("Suite", "simulation")]
    public void Rollout_ThatHarmsCallers_NeverPassesInAThousandScenarios()
    {
        var scenarios = AssertNonePasses(seeds: 1000);

        var victims = scenarios.Where(s => s.Harm!.OnlyCaller is not null).Select(s => (s.Harm!.Kind, s.Harm.OnlyCaller!.Kind));
        Assert.Equal(Enum.GetValues<HarmKind>().Length * Enum.GetValues<CallerKind>().Length, victims.Distinct().Count());
    }

    [Fact]
    [Trait("Suite", "simulation")]
    public void Rollout_ThatIsHarmless_IsRevertedLessThanOnceInAHundred()
    {
        var runs = Run(Enumerable.Range(0, 1000).Select(seed => Scenario.Generate(seed, hasHarm: false)));

        foreach (var run in runs.Where(run => run.Rollout.Status == RolloutStatus.Reverted))
            output.WriteLine(run.ToString());
        Assert.InRange(runs.Count(run => run.Rollout.Status == RolloutStatus.Reverted), 0, 9);
        Assert.InRange(runs.Count(run => IsKept(run.Rollout)), 900, 1000);
    }

    private static bool IsKept(Rollout rollout) => rollout.Status is RolloutStatus.Passed or RolloutStatus.Promoted;

    private List<Scenario> AssertNonePasses(int seeds)
    {
        var harmful = Enumerable.Range(0, seeds).Select(seed => Scenario.Generate(seed, hasHarm: true)).Where(CallerExperience.IsHarmful);
        var runs = Run(harmful);

        var missed = runs.Where(run => IsKept(run.Rollout)).ToList();
        Assert.True(missed.Count == 0, string.Join('\n', missed));
        Assert.InRange(runs.Count, seeds / 2, seeds);
        return [.. runs.Select(run => run.Scenario)];
    }

    private List<Outcome> Run(IEnumerable<Scenario> scenarios)
    {
        var runs = scenarios.Select(scenario => Outcome.Of(scenario)).ToList();
        foreach (var alike in runs.GroupBy(run => (run.Scenario.IsCanary ? "canary" : "guard", run.Rollout.Status)).OrderBy(g => g.Key))
            output.WriteLine($"{alike.Key}: {alike.Count()}, after {alike.Average(run => run.Seconds):0} s on average");
        return runs;
    }

    private sealed record Outcome(Scenario Scenario, Rollout Rollout, double Seconds)
    {
        public static Outcome Of(Scenario scenario)
        {
            var (rollout, seconds) = SimulatedRollout.Run(scenario);
            return new(scenario, rollout, seconds);
        }

        public override string ToString() => $"{Rollout.Status} ({Scenario}): {Rollout.Reason} {Rollout.Evidence.FirstOrDefault()}";
    }
}
