using Konsul.Mesh.Raft;
using Konsul.Mesh.Simulation.Engine;
using Konsul.Mesh.Simulation.Faults;

namespace Konsul.Mesh.Simulation.Tests;

/// <summary>Servers that are replaced, and disks that are put back in time.</summary>
public sealed class ReplacementTests
{
    [Fact]
    public void RestoredDisks_CatchUp_AndNoCommittedEntryIsLost()
    {
        var results = Run(FocusedPlans.RestoredDisks, seeds: 40).ToList();

        AssertOk(results);
        Assert.InRange(Count(results, EventKind.LossReported), 40, long.MaxValue);
    }

    [Fact]
    public void RestoredDisks_WhoseServersVote_LoseCommittedEntries()
    {
        var results = Run(FocusedPlans.RestoredDisks, seeds: 300, RaftRules.All & ~RaftRules.AbstainsUntilCaughtUp);

        Assert.Contains(results, result => result.Violation?.Message.Contains("I4", StringComparison.Ordinal) == true);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void DeadServers_AreReplaced_AndThoseThatReturnAreReadmitted(int servers)
    {
        var results = Run(FocusedPlans.Replacements with { Servers = servers }, seeds: 8).ToList();

        AssertOk(results);
        EventKind[] expected = [EventKind.Destroyed, EventKind.MemberReplaced, EventKind.MemberRemoved, EventKind.Readmitted];
        Assert.All(expected, kind => Assert.True(Count(results, kind) > 0, $"no {kind}"));
    }

    private static IEnumerable<SimulationResult> Run(FaultPlan plan, int seeds, RaftRules rules = RaftRules.All) =>
        Enumerable.Range(1, seeds).Select(seed => Simulator.Run(new() { Seed = (ulong)seed, Plan = plan, RaftRules = rules }));

    private static void AssertOk(List<SimulationResult> results) =>
        Assert.True(results.TrueForAll(r => r.IsOk), string.Join('\n', results.Where(r => !r.IsOk).Select(Describe)));

    private static string Describe(SimulationResult result) => $"seed {result.Seed}: {result.Violation!.Message}";

    private static long Count(List<SimulationResult> results, EventKind kind) => results.Sum(r => r.Counts[(int)kind]);
}
