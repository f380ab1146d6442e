using Konsul.Mesh.Server.Features.Rollouts;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

/// <summary>The error rates of the decision, over seeded changes with the default duration and report interval.</summary>
public sealed class DecisionTests(ITestOutputHelper output)
{
    private static readonly CallGroup Total = new("dc1", 0);

    [Fact]
    [Trait("Suite", "simulation")]
    public void Decide_HarmlessChangesInNoisyTraffic_RevertsUnderOnePercent()
    {
        var outcomes = Run(1000, Mixed, _ => { });

        Assert.InRange(outcomes[RolloutStatus.Reverted].Count(), 0, 9);
        Assert.InRange(outcomes[RolloutStatus.Passed].Count(), 900, 1000);
    }

    [Fact]
    [Trait("Suite", "simulation")]
    public void Decide_HarmlessCanariesInNoisyTraffic_RevertsUnderOnePercent()
    {
        var random = new Random(46);

        var outcomes = Enumerable.Range(0, 1000).Select(_ => Release(Mixed(random))).CountBy(status => status).ToDictionary();

        output.WriteLine(string.Join(", ", outcomes));
        Assert.InRange(outcomes.GetValueOrDefault(RolloutStatus.Reverted), 0, 9);
        Assert.InRange(outcomes[RolloutStatus.Promoted], 900, 1000);
    }

    [Fact]
    [Trait("Suite", "simulation")]
    public void Decide_ErrorsRiseFromATenthOfAPercentToFive_RevertsWithinAMinute()
    {
        var outcomes = Run(1000, random => new(random, 50), traffic => traffic.ErrorRate = 0.05);

        Assert.InRange(outcomes[RolloutStatus.Reverted].Count(seconds => seconds < 60), 990, 1000);
    }

    [Theory]
    [InlineData(1, 0, 0, 0.02, 10)]
    [InlineData(0, 0.1, 0, 0.02, 30)]
    [InlineData(0, 0, 0.9, 0.02, 10)]
    [InlineData(0, 0, 0, 0.1, 30)]
    public void Decide_EachMetricRegresses_Reverts(double errors, double denials, double clientErrors, double median, int seconds)
    {
        var outcomes = Run(
            50, random => new(random, 50),
            t => (t.ErrorRate, t.DenialRate, t.ClientErrorRate, t.MedianSeconds) = (errors, denials, clientErrors, median));

        Assert.InRange(outcomes[RolloutStatus.Reverted].Count(after => after <= seconds), 48, 50);
    }

    [Fact]
    public void Decide_TooLittleTraffic_NeverPasses() => Assert.Empty(Run(200, random => new(random, 0.5), _ => { })[RolloutStatus.Passed]);

    [Fact]
    public void Decide_ChangeRepairsCallsThatFailedFast_KeepsIt()
    {
        var outcomes = Run(
            20, random => new(random, 50) { ErrorRate = 1, MedianSeconds = 0.0002 }, t => (t.ErrorRate, t.MedianSeconds) = (0, 0.2));

        Assert.Equal(20, outcomes[RolloutStatus.Passed].Count());
    }

    private static NoisyTraffic Mixed(Random random) => new(random, 3 * Math.Pow(50, random.NextDouble()))
    {
        ErrorRate = random.GetItems([0, 0.001, 0.01, 0.05], 1)[0],
        DenialRate = random.GetItems([0, 0, 0.02], 1)[0],
        ClientErrorRate = random.GetItems([0, 0.02, 0.2], 1)[0],
        MedianSeconds = 0.001 * Math.Pow(500, random.NextDouble()),
    };

    private static Sample SampleOf(List<CallCounts> intervals) => new([new(Total, intervals, 5 * intervals.Count)], [], []);

    /// <summary>Runs a canary through the default steps. Both subsets share the traffic's drift and incidents.</summary>
    private static RolloutStatus Release(NoisyTraffic traffic)
    {
        var config = new StateStore().View.Config;
        var rollout = new Rollout
        {
            Id = "",
            Stamp = new(),
            Entries = [new("service-splitter", "api", 0, null)],
            Canary = new("api", "v1", "v2", [10, 25, 50, 100]),
            Duration = TimeSpan.FromMinutes(1),
            Scopes = [new("api", null, ["api"], ["api"])],
            Baselines = Assessment.BaselinesOfCanary(SampleOf([.. Enumerable.Range(0, 60).Select(_ => traffic.Next())])),
        };
        List<CallCounts> total = [], stable = [], canary = [];
        while (rollout.IsRunning)
        {
            total.Add(traffic.Next());
            var split = traffic.Split(total[^1], rollout.Canary!.Weight / 100d);
            stable.Add(split.Stable);
            canary.Add(split.Canary);
            var seconds = 5 * total.Count;
            var sample = new Sample(
                [new(Total, total, seconds), new(Subset("v1"), stable, seconds), new(Subset("v2"), canary, seconds)], [], []);
            if (RolloutSteps.Next(Assessment.Of(rollout, sample, seconds), config, TimeSpan.FromSeconds(seconds), default) is { } next)
                (rollout, total, stable, canary) = (next.Rollout, [], [], []);
        }

        return rollout.Status;

        static CallGroup Subset(string name) => Total with { Destination = "api", Subset = name };
    }

    /// <returns>The seconds until each decision, if the first whole interval begins as late as it can.</returns>
    private ILookup<RolloutStatus, int> Run(int changes, Func<Random, NoisyTraffic> create, Action<NoisyTraffic> change)
    {
        var (random, config) = (new Random(46), new StateStore().View.Config);
        var outcomes = Enumerable.Range(0, changes).Select(_ => Guard(create(random))).ToLookup(o => o.Status, o => o.Seconds);
        foreach (var outcome in outcomes)
            output.WriteLine($"{outcome.Key}: {outcome.Count()}, after {outcome.Average():0} s on average and {outcome.Max()} s at most");
        return outcomes;

        (RolloutStatus Status, int Seconds) Guard(NoisyTraffic traffic)
        {
            var rollout = new Rollout
            {
                Id = "",
                Stamp = new(),
                Entries = [new("service-router", "api", 0, null)],
                Duration = TimeSpan.FromMinutes(1),
                Scopes = [new("api", null, ["api"], ["api"])],
                Baselines = Assessment.BaselinesOf(SampleOf([.. Enumerable.Range(0, 60).Select(_ => traffic.Next())])),
            };
            change(traffic);
            for (List<CallCounts> after = [traffic.Next()]; ; after.Add(traffic.Next()))
            {
                var seconds = 5 * after.Count;
                if (RolloutSteps.Next(
                    Assessment.Of(rollout, SampleOf(after), seconds), config, TimeSpan.FromSeconds(seconds), default) is { } end)
                    return (end.Rollout.Status, seconds + 5);
            }
        }
    }
}
