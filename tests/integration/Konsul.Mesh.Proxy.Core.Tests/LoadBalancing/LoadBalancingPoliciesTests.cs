using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.LoadBalancing;

namespace Konsul.Mesh.Proxy.Core.Tests.LoadBalancing;

/// <summary>Properties of every policy. Bounds are at least five standard deviations, and the random source is seeded.</summary>
public sealed class LoadBalancingPoliciesTests
{
    private const int Requests = 16_000;

    [Theory]
    [InlineData(BalancingAlgorithm.LeastRequest, 12)]
    [InlineData(BalancingAlgorithm.RoundRobin, 1)]
    [InlineData(BalancingAlgorithm.Random, 12)]
    [InlineData(BalancingAlgorithm.PeakEwma, 10)]
    [InlineData(BalancingAlgorithm.Maglev, 12)]
    [InlineData(BalancingAlgorithm.RingHash, 35)]
    public void Pick_WithWeights_GivesEachItsShare(BalancingAlgorithm algorithm, int tolerancePercent)
    {
        int[] weights = [1, 1, 2, 4];

        var picks = Of(algorithm, weights).Count(Requests);

        Assert.All(picks.Zip(weights), p => Assert.InRange(p.First * 100.0 / (p.Second * Requests / 8), 100 - tolerancePercent, 100 + tolerancePercent));
    }

    [Theory]
    [MemberData(nameof(All))]
    public void Pick_WhenAnEndpointIsOut_SkipsIt(BalancingAlgorithm algorithm)
    {
        var cluster = Of(algorithm, 1, 1, 1);
        cluster.Loads[1].Health.OnEjected(until: long.MaxValue);

        var picks = cluster.Count(1000);

        Assert.Equal(0, picks[1]);
        Assert.All([picks[0], picks[2]], p => Assert.InRange(p, 350, 650));
    }

    [Theory]
    [MemberData(nameof(All))]
    public void Pick_OnProbation_TakesOneRequestAtATime(BalancingAlgorithm algorithm)
    {
        var cluster = Of(algorithm, 1, 1);
        cluster.Loads[1].Health.OnEjected(until: 0);
        cluster.Loads[1].Health.OnEjectionEnded();
        Assert.InRange(cluster.Count(200)[1], 50, 150);

        cluster.Loads[1].Begin(cluster.Now);

        Assert.Equal(0, cluster.Count(200)[1]);
    }

    [Theory]
    [MemberData(nameof(All))]
    public void Pick_WithAllOut_FindsNone(BalancingAlgorithm algorithm)
    {
        var cluster = Of(algorithm, 1, 1);
        cluster.Loads[0].Health.OnEjected(until: long.MaxValue);
        cluster.Loads[1].Health.OnCheckFailed();

        Assert.Equal(-1, cluster.Pick());
        Assert.Equal(-1, Of(algorithm).Pick());
    }

    [Theory]
    [InlineData(BalancingAlgorithm.LeastRequest)]
    [InlineData(BalancingAlgorithm.RoundRobin)]
    [InlineData(BalancingAlgorithm.Random)]
    [InlineData(BalancingAlgorithm.PeakEwma)]
    public void Pick_DuringSlowStart_RampsUpANewEndpoint(BalancingAlgorithm algorithm)
    {
        var cluster = Of(algorithm, 1, 1, 1, 1);
        cluster.SlowStart = 10_000;
        cluster.Loads[3].Since = cluster.Now - 5_000;

        var picks = cluster.Count(Requests);

        // Half of an equal share, which is a seventh of all.
        Assert.InRange(picks[3], Requests / 7 * 0.7, Requests / 7 * 1.35);
    }

    [Fact]
    public void Pick_RoundRobinWithWeights_SpreadsThemOverTheTime()
    {
        var cluster = Of(BalancingAlgorithm.RoundRobin, 1, 3);

        var order = Enumerable.Range(0, 400).Select(_ => cluster.Pick()).ToList();

        Assert.All(order.Chunk(8), eight => Assert.InRange(eight.Count(p => p == 0), 1, 3));
    }

    [Fact]
    public void Pick_LeastRequest_PrefersTheLessBusyForItsWeight()
    {
        var cluster = Of(BalancingAlgorithm.LeastRequest, 1, 4);
        cluster.Loads[0].Begin(cluster.Now);
        cluster.Loads[1].Begin(cluster.Now);
        cluster.Loads[1].Begin(cluster.Now);

        Assert.All(Enumerable.Range(0, 50), _ => Assert.Equal(1, cluster.Pick()));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(500)]
    public void Pick_LeastRequestWithTheMostChoicesAndNoEligibleEndpoint_Ends(int endpoints)
    {
        int[] weights = [65_535, .. Enumerable.Repeat(1, endpoints - 1)];
        var cluster = new Trial(new Balancing { Algorithm = BalancingAlgorithm.LeastRequest, ChoiceCount = 100 }, weights);
        Array.ForEach(cluster.Loads, load => load.Health.OnEjected(until: long.MaxValue));

        Assert.Equal(-1, cluster.Pick());
    }

    public static TheoryData<BalancingAlgorithm> All() => new(Enum.GetValues<BalancingAlgorithm>());

    private static Trial Of(BalancingAlgorithm algorithm, params int[] weights) => new(new Balancing { Algorithm = algorithm }, weights);
}
