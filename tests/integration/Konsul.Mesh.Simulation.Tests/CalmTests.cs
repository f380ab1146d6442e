using Konsul.Mesh.Simulation.Engine;
using Konsul.Mesh.Simulation.Faults;

namespace Konsul.Mesh.Simulation.Tests;

/// <summary>The protocol's own latency, in virtual time and so independent of the machine.</summary>
public sealed class CalmTests
{
    private const int Seeds = 20;

    [Fact]
    public void Transfers_NoWriteWaitsForATimeout()
    {
        var results = Run(FocusedPlans.Transfers);

        Assert.All(results, r => Assert.InRange(r.LongestWrite.TotalMilliseconds, 0.1, 40));
        Assert.True(Count(results, EventKind.LeadershipTransferred) > 5 * Seeds);
    }

    [Fact]
    public void LossyLinks_ForAMinute_LeadershipSeldomChanges()
    {
        var results = Run(FocusedPlans.LossyLinks);

        // The first election is not a leader change.
        Assert.InRange(Count(results, EventKind.Elected) - Seeds, 0, 2 * Seeds);
        Assert.True(Count(results, EventKind.MessageDropped) > 100 * Seeds);
    }

    [Fact]
    public void FrozenLeaders_EachHandsOver()
    {
        var results = Run(FocusedPlans.FrozenLeaders);

        Assert.InRange(Count(results, EventKind.Elected) - Seeds, 2 * Seeds, 4 * Seeds);
    }

    private static List<SimulationResult> Run(FaultPlan plan)
    {
        var results = Enumerable.Range(1, Seeds)
            .AsParallel()
            .WithDegreeOfParallelism(Environment.ProcessorCount)
            .Select(seed => Simulator.Run(new SimulationOptions { Seed = (ulong)seed, Plan = plan }))
            .ToList();
        Assert.All(results, r => Assert.True(r.IsOk, $"seed {r.Seed}: {r.Violation?.Message}"));
        return results;
    }

    private static long Count(List<SimulationResult> results, EventKind what) => results.Sum(r => r.Counts[(int)what]);
}
