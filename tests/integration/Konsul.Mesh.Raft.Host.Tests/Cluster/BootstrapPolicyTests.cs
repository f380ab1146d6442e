using Konsul.Mesh.Raft.Host.Cluster;

namespace Konsul.Mesh.Raft.Host.Tests.Cluster;

public sealed class BootstrapPolicyTests
{
    private const int JoinOnly = ClusterOptions.JoinOnly;
    private const int Every = ClusterOptions.EveryJoinAddress;

    [Theory]
    [InlineData(JoinOnly, false, "")]
    [InlineData(JoinOnly, true, "", JoinOnly, JoinOnly)]
    [InlineData(Every, false, "")]
    [InlineData(Every, false, "", Every)]
    [InlineData(Every, true, "", Every, 1)]
    [InlineData(Every, true, "1 2 9", Every, Every)]
    [InlineData(1, true, "9", JoinOnly, Every)]
    [InlineData(1, true, "1", 1, 1)]
    [InlineData(3, true, "", 3, JoinOnly)]
    public void Propose_ForServer9_NamesTheVoters(int expect, bool isComplete, string voters, params int[] peers) => Assert.Equal(
        voters,
        string.Join(' ', BootstrapPolicy.Propose(
            9, expect, peers.Index().ToDictionary(p => (ulong)p.Index + 1, p => new BootstrapView { Expect = p.Item }), isComplete)));

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void IsAgreed_OnlyIfThePeerIsNotAboutToBootstrapItself(ulong peersChoice, bool expected) => Assert.Equal(
        expected, BootstrapPolicy.IsAgreed(1, [1], new Dictionary<ulong, BootstrapView> { [2] = new() { Expect = 1, Circle = [peersChoice] } }));
}
