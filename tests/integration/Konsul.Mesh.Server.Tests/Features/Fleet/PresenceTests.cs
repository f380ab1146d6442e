using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Server.Features.Liveness;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Cluster;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Server.Tests.Features.Fleet;

public sealed class PresenceTests
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public async Task Collect_RandomStreamsLeasesAndLostResponses_MatchesTheFollower(int seed, bool isReleased)
    {
        var (fleet, random) = (new TestFleet(20), new Random(seed));
        var (follower, presence, _, _) = fleet.NewServer();
        var peers = new Peers { Follower = follower, IsReleased = isReleased };
        var leader = Leader(fleet, peers);
        var (open, leases) = (new List<ProxyKey>(), new Dictionary<ProxyKey, int>());
        for (var second = 0; second < 500; second++, fleet.Time.Advance(TimeSpan.FromSeconds(1)))
        {
            var key = TestFleet.Key(random.Next(20));
            if (random.Next(4) > 0 && open.Remove(key))
            {
                follower.Leave(key.Node, key.Id);
            }
            else
            {
                follower.Enter(key.Node, key.Id, honorsPushback: true);
                open.Add(key);
            }

            // Once, more changes than the log holds.
            foreach (var i in second == 250 ? Enumerable.Range(0, 2 * PresenceSet.MaxChanges) : [random.Next(5)])
            {
                var heartbeat = new ProxyKey("n", $"konsul-app:{i}");
                presence.Renew(heartbeat, TimeSpan.FromSeconds(3));
                leases[heartbeat] = second + 3;
            }

            peers.IsSilent = random.Next(5) == 0 || second % 100 is > 5 and < 20;
            var collected = await leader.CollectAsync(default);
            leases = leases.Where(l => l.Value > second).ToDictionary();
            Assert.True(peers.IsSilent || collected!.SetEquals(open.Concat(leases.Keys)), $"second {second}");
        }
    }

    [Fact]
    public async Task Collect_NothingChanged_TransfersNoKeysAndAnnouncesTheShare()
    {
        var fleet = new TestFleet(100);
        var (follower, _, _, balancer) = fleet.NewServer();
        var peers = new Peers { Follower = follower };
        var leader = Leader(fleet, peers);
        for (var i = 0; i < 100; i++)
            follower.Enter($"n{i}", "proxy", honorsPushback: true);

        Assert.Same(await leader.CollectAsync(default), await leader.CollectAsync(default));
        Assert.InRange(peers.LastBytes, 1, 20);
        Assert.Equal(50U, balancer.FairShare);
    }

    [Theory]
    [InlineData(1, "stream closes", 1)]
    [InlineData(1, "server restarts", 1)]
    [InlineData(1, "server dies", 31)]
    [InlineData(1500, "stream closes", 2)]
    [InlineData(1500, "server restarts", 7)]
    [InlineData(1500, "server dies", 37)]
    public async Task Collect_ProxyIsLost_CountsItWhileItMayBeWaitingForItsTurn(int proxies, string loss, int goneAfter)
    {
        var fleet = new TestFleet(proxies);
        var peers = new Peers { Follower = fleet.NewServer().Streams };
        var leader = Leader(fleet, peers);
        peers.Follower.Enter("n0", "proxy", honorsPushback: true);
        await leader.CollectAsync(default);

        if (loss == "stream closes")
            peers.Follower.Leave("n0", "proxy");
        else
            (peers.Follower, peers.IsSilent) = (fleet.NewServer().Streams, loss == "server dies");

        for (var second = 1; second <= goneAfter; second++)
        {
            fleet.Time.Advance(TimeSpan.FromSeconds(1));
            Assert.Equal(second < goneAfter, (await leader.CollectAsync(default))!.Contains(TestFleet.Key(0)));
        }
    }

    private static ConnectedSidecars Leader(TestFleet fleet, Peers peers) =>
        new(fleet.NewServer().Streams, fleet.Pace, peers, fleet.Time, NullLogger.Instance);

    private sealed class Peers : IServerPeers
    {
        public required LocalPresence Follower { get; set; }

        public bool IsReleased { get; init; }

        public bool IsSilent { get; set; }

        public int LastBytes { get; private set; }

        public bool ServeWhileUnreachable => false;

        public IReadOnlySet<string> Alive(TimeSpan within) => throw new NotSupportedException();

        public Task<ReadOnlyMemory<byte>> CallAsync(
            ServerMember server, ushort kind, ReadOnlyMemory<byte> body, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public Task<IReadOnlyList<(string Server, ReadOnlyMemory<byte> Response)>> CallEachAsync(
            ushort kind, ReadOnlyMemory<byte> body, CancellationToken cancellationToken)
        {
            var response = Follower.OnCall(IsReleased ? default : body);
            LastBytes = response.Length;
            return Task.FromResult<IReadOnlyList<(string, ReadOnlyMemory<byte>)>>([("follower", IsSilent ? [] : response)]);
        }
    }
}
