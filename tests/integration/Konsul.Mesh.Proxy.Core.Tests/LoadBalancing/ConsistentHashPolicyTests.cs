using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.LoadBalancing;

namespace Konsul.Mesh.Proxy.Core.Tests.LoadBalancing;

public sealed class ConsistentHashPolicyTests
{
    private const int Keys = 20_000;

    public static TheoryData<BalancingAlgorithm> Algorithms() => new(BalancingAlgorithm.RingHash, BalancingAlgorithm.Maglev);

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void Pick_OnTwoProxies_SendsAKeyToTheSameInstance(BalancingAlgorithm algorithm)
    {
        var (first, second) = (Of(algorithm, 10), Of(algorithm, 10));

        Assert.All(Enumerable.Range(0, 1000), key => Assert.Equal(first.Pick(Key(key)), second.Pick(Key(key))));
    }

    [Theory]
    [InlineData(4, 1)]
    [InlineData(4, 100)]
    [InlineData(8, 9)]
    [InlineData(32, 1)]
    public void Ring_AfterAnInstanceLeaves_KeepsTheOthersKeys(int count, int itsWeight)
    {
        ulong[] names = [.. Enumerable.Range(0, count).Select(i => StableHash.Of($"n{i}"))];
        int[] weights = [.. Enumerable.Repeat(1, count - 1), itsWeight];
        var before = new HashRing(names, weights, 1024, int.MaxValue);
        var after = new HashRing(names.AsSpan(..^1), weights.AsSpan(..^1), 1024, int.MaxValue);

        var kept = Enumerable.Range(0, Keys).Select(i => StableHash.Of($"k{i}")).Where(k => before.Find(k) != count - 1).ToList();

        Assert.InRange(kept.Count * (double)weights.Sum() / Keys / (count - 1), 0.8, 1.2);
        Assert.Equal(0, kept.Count(key => before.Find(key) != after.Find(key)));
    }

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void Pick_AfterOneMoreInstanceOfTen_MovesAboutAnEleventhOfTheKeys(BalancingAlgorithm algorithm)
    {
        var (before, after) = (Of(algorithm, 10), Of(algorithm, 11));

        var moved = Enumerable.Range(0, Keys).Count(key => before.Names[before.Pick(Key(key))] != after.Names[after.Pick(Key(key))]);

        Assert.InRange(moved, Keys / 11 * 0.6, Keys / 11 * 1.6);
    }

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void Pick_WhileAnInstanceIsOut_MovesOnlyItsKeysAndToAllOthers(BalancingAlgorithm algorithm)
    {
        var cluster = Of(algorithm, 5);
        var before = Enumerable.Range(0, Keys).Select(key => cluster.Pick(Key(key))).ToList();
        cluster.Loads[2].Health.OnEjected(until: long.MaxValue);

        var after = Enumerable.Range(0, Keys).Select(key => cluster.Pick(Key(key))).ToList();

        var heirs = new int[5];
        foreach (var (then, now) in before.Zip(after))
        {
            Assert.True(then == now || then == 2);
            heirs[now] += then == 2 ? 1 : 0;
        }

        Assert.All([heirs[0], heirs[1], heirs[3], heirs[4]], h => Assert.InRange(h, Keys / 20 * 0.5, Keys / 20 * 1.5));
    }

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void Pick_WithABound_NeverLoadsAnInstancePastIt(BalancingAlgorithm algorithm)
    {
        var cluster = Of(algorithm, 4, balancePercent: 150);

        for (var i = 0; i < 400; i++)
        {
            // One key that is far too popular.
            cluster.Loads[cluster.Pick(Key(7))].Begin(cluster.Now);
        }

        Assert.All(cluster.Loads, l => Assert.InRange(l.Pending, 0, 151));
    }

    private static ulong Key(int number) => StableHash.Of($"user-{number}");

    private static Trial Of(BalancingAlgorithm algorithm, int count, int balancePercent = 0) =>
        new(new Balancing { Algorithm = algorithm, HashBalancePercent = balancePercent }, [.. Enumerable.Repeat(1, count)]);
}
