using System.Globalization;
using System.Text;
using Konsul.Mesh.Raft;
using Konsul.Mesh.Simulation.Engine;

namespace Konsul.Mesh.Simulation.Tests;

/// <summary>The part of the simulation that runs with the other tests. More by hand: make sim SEEDS=10000.</summary>
public sealed class SliceTests
{
    private const int Seeds = 700;

    /// <summary>Minimum counts of rare events. All others must occur at least <see cref="Often"/> times.</summary>
    private static readonly Dictionary<EventKind, int> AtLeast = new()
    {
        [EventKind.OlderSnapshotUsed] = 0,
        [EventKind.RecoveryFailed] = 1,
        [EventKind.MemberReplaced] = 2,
        [EventKind.DamageFound] = 2,
        [EventKind.Wiped] = 2,
        [EventKind.BitFlipped] = 3,

        // Only the plans of ReplacementTests have these.
        [EventKind.DiskRestored] = 0,
        [EventKind.LossReported] = 0,
        [EventKind.Destroyed] = 0,
        [EventKind.Isolated] = 0,
        [EventKind.Readmitted] = 0,
    };

    private const int Often = 5;

    [Fact]
    public void Seeds_WithAllFaults_KeepInvariantsAndCoverEveryEvent()
    {
        var results = new SimulationResult[Seeds];
        Parallel.For(0, Seeds, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount }, i =>
            results[i] = Simulator.Run(new SimulationOptions { Seed = (ulong)i + 1 }));

        Assert.True(results.All(r => r.IsOk), Describe(results.Where(r => !r.IsOk)));
        var missing = Enum.GetValues<EventKind>()
            .Select(h => (What: h.ToString(), Count: results.Sum(r => r.Counts[(int)h]), Least: AtLeast.GetValueOrDefault(h, Often)))
            .Concat(Travelling.Select(t => (What: t.ToString(), Count: results.Sum(r => r.Messages[(int)t]), Least: Often)))
            .Where(c => c.Count < c.Least)
            .Select(c => $"{c.What} {c.Count} of {c.Least}");
        Assert.Empty(missing);
    }

    /// <summary>
    /// Regression seeds: a removed server exited while the other one, then powered off, still needed its vote to learn of the removal.
    /// </summary>
    [Theory]
    [InlineData(78552)]
    [InlineData(82475)]
    public void ServerRemoved_BeforeTheLastPeerLearnsOfIt_ALeaderIsStillElected(ulong seed) =>
        Assert.Null(Simulator.Run(new SimulationOptions { Seed = seed }).Violation?.Message);

    private static IEnumerable<MessageType> Travelling =>
    [
        MessageType.App, MessageType.AppResp, MessageType.Vote, MessageType.VoteResp, MessageType.Snap, MessageType.Heartbeat, MessageType.HeartbeatResp,
        MessageType.TimeoutNow, MessageType.ReadIndex, MessageType.ReadIndexResp, MessageType.PreVote, MessageType.PreVoteResp,
    ];

    private static string Describe(IEnumerable<SimulationResult> failed)
    {
        var text = new StringBuilder();
        foreach (var result in failed)
        {
            text.AppendJoin('\n', result.LastEvents);
            text.AppendLine(CultureInfo.InvariantCulture, $"\nseed {result.Seed}, step {result.Steps}: {result.Violation!.Message}\nagain: make sim SEED={result.Seed} TRACE=1");
        }

        return text.ToString();
    }
}
