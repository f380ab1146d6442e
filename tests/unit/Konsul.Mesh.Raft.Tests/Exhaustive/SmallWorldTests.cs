using Konsul.Mesh.Raft.Tests.Cluster;

namespace Konsul.Mesh.Raft.Tests.Exhaustive;

/// <summary>Exploring a small model without a gap found 23 bugs in eight systems (SandTable, EuroSys 2024); here it is the real core that is explored.</summary>
public sealed class SmallWorldTests
{
    [Fact]
    public void EveryOrder_OfTwoElectionsAndAWrite_IsSafe()
    {
        var world = new SmallWorld(RaftRules.All, campaigns: 2, proposals: 1, restarts: 0);

        world.Explore(steps: 8);

        Assert.True(world.States > 1000, $"only {world.States} states");
    }

    [Fact]
    public void EveryOrder_OfTwoElectionsAndARestart_IsSafe()
    {
        var world = new SmallWorld(RaftRules.All, campaigns: 2, proposals: 0, restarts: 1);

        world.Explore(steps: 7);

        Assert.True(world.States > 1000, $"only {world.States} states");
    }

    [Theory]
    [InlineData(nameof(RaftRules.VoteOncePerTerm), 0)]
    [InlineData(nameof(RaftRules.VoteNeedsUpToDateLog), 1)]
    [Trait("Suite", "long")]
    public void EveryOrder_WithoutARule_IsUnsafe(string rule, int proposals)
    {
        var world = new SmallWorld(RaftRules.All & ~Enum.Parse<RaftRules>(rule), campaigns: 2, proposals, restarts: 0);

        var found = Record.Exception(() => world.Explore(steps: 11));

        Assert.True(found is SafetyException or RaftInvariantException, $"{found} in {world.States} states");
    }
}
