using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Raft.Membership;
using Konsul.Mesh.Raft.Tests.Cluster;

namespace Konsul.Mesh.Raft.Tests;

/// <summary>The same seed and inputs give the same outputs, byte for byte: what a simulator's replay stands on.</summary>
public sealed class DeterminismTests
{
    /// <summary>Changes only when the behaviour changes; then look at why before replacing it.</summary>
    private const string Pinned = "36282C41CDDF458F342044B3C33B8460B40AB19AC19A44D811078558341F683C";

    [Fact]
    public void Run_SameInputsTwice_GivesTheSameReadyStream()
    {
        Assert.Equal(Run(seed: 7), Run(seed: 7));
    }

    [Fact]
    public void Run_AnotherSeed_GivesAnotherReadyStream()
    {
        Assert.NotEqual(Run(seed: 7), Run(seed: 8));
    }

    [Fact]
    public void Run_InAnyProcess_GivesThePinnedReadyStream()
    {
        Assert.Equal(Pinned, Run(seed: 7));
    }

    private static string Run(ulong seed)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var dice = new SeededJitter(seed);
        var cluster = new TestCluster(3, o => o with { AsyncStorageWrites = true, Jitter = new SeededJitter(seed + o.Id) });
        cluster.ReadyTaken = (id, ready) => hash.AppendData(Encoding.UTF8.GetBytes($"{id} {ReadyText.Of(ready)}\n"));
        cluster.Add(4);
        for (var i = 0; i < 3000; i++)
        {
            var node = cluster.Nodes.GetValueAtIndex(dice.Next(4)).Raft;
            switch (dice.Next(12))
            {
                case 0:
                    node.Propose(Encoding.UTF8.GetBytes($"p{i}"));
                    break;
                case 1:
                    node.ReadIndex(out _);
                    break;
                case 2 when i % 50 == 0:
                    node.ProposeConfChange(ConfChange.Of(i % 100 == 0 ? ConfChangeType.AddLearner : ConfChangeType.Remove, 4));
                    break;
                case 3 when i % 20 == 0:
                    node.TransferLeader(1UL + (ulong)dice.Next(3));
                    break;
                case < 8:
                    cluster.Pump(node.Id);
                    cluster.Deliver(m => m.To == node.Id);
                    break;
                default:
                    node.Tick();
                    break;
            }
        }

        return Convert.ToHexString(hash.GetHashAndReset());
    }
}
