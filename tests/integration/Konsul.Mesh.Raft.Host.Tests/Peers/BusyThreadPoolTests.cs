using Konsul.Mesh.Raft.Host.Peers;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Raft.Host.Tests.Peers;

/// <summary>Raft's messages do not wait for the thread pool. The test blocks the pool of the whole process, so it runs alone.</summary>
[CollectionDefinition(nameof(BusyThreadPoolTests), DisableParallelization = true)]
[Collection(nameof(BusyThreadPoolTests))]
public sealed class BusyThreadPoolTests
{
    private const int Rounds = 20;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task EveryPoolThreadIsBlocked_HeartbeatsAndEntriesStillArrive()
    {
        await using var one = PeerNode.Start(1);
        await using var two = PeerNode.Start(2);
        one.SetPeers(two);
        SendRound(one, two, 0);
        await two.HoldsAsync("both streams are open", node => node.Handler.Messages.Count == 2);

        var delivered = 0;
        WhileThePoolIsBlocked(() =>
        {
            for (; delivered < Rounds; delivered++)
            {
                var expected = two.Handler.Messages.Count + 2;
                SendRound(one, two, (ulong)delivered + 1);
                if (!SpinWait.SpinUntil(() => two.Handler.Messages.Count == expected, Patience))
                {
                    return;
                }
            }
        });

        Assert.Equal(Rounds, delivered);
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("localhost")]
    public async Task EveryPoolThreadIsBlocked_ServersStillConnect(string host)
    {
        await using var one = PeerNode.Start(1);
        await using var two = PeerNode.Start(2);

        WhileThePoolIsBlocked(() =>
        {
            one.Transport.SetPeers(new Dictionary<ulong, PeerAddress> { [two.Id] = new(host, two.Address.Port) });
            Assert.True(Delivers(one, two, 1));
        });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task EveryPoolThreadIsBlocked_ClosedConnectionsAreReplaced(bool closedByDialer)
    {
        using var certs = new CertFactory();
        var (dialer, listener) = (TestIdentity.Of(certs, 1), TestIdentity.Of(certs, 2));
        await using var one = PeerNode.Start(1, identity: dialer, options: o => o with { MaxReconnectDelay = o.MinReconnectDelay });
        await using var two = PeerNode.Start(2, identity: listener);
        one.SetPeers(two);
        SendRound(one, two, 0);
        await two.HoldsAsync("both streams are open", node => node.Handler.Messages.Count == 2);
        var (closing, judge) = closedByDialer ? (one, dialer) : (two, listener);

        WhileThePoolIsBlocked(() =>
        {
            // Only a connection older than the longest backoff, here 50 ms, is redialed at once. No timer can fire in the blocked pool.
            Thread.Sleep(100);
            judge.RejectOnThisThread();
            closing.Transport.Recheck();

            Assert.True(SpinWait.SpinUntil(() => judge.Accepted == 4, Patience));
            Assert.True(Delivers(one, two, 1));
        });

        Assert.Empty(two.Handler.Lost);
    }

    [Fact]
    public async Task EveryPoolThreadIsBlocked_ConnectionsAreStillRenewed()
    {
        using var certs = new CertFactory();
        var time = new SteppedTimeProvider(TimeProvider.System);
        var listener = TestIdentity.Of(certs, 2);
        await using var one = PeerNode.Start(1, identity: TestIdentity.Of(certs, 1), time: time);
        await using var two = PeerNode.Start(2, identity: listener);
        one.SetPeers(two);
        SendRound(one, two, 0);
        await two.HoldsAsync("both streams are open", node => node.Handler.Messages.Count == 2);

        WhileThePoolIsBlocked(() =>
        {
            time.Offset = TimeSpan.FromMinutes(58);

            Assert.True(SpinWait.SpinUntil(() => listener.Accepted == 4, Patience));
            Assert.True(Delivers(one, two, 1));
        });

        Assert.Empty(one.Handler.Lost);
        Assert.Empty(two.Handler.Lost);
    }

    /// <summary>Sends on both streams until the messages arrive, as Raft would.</summary>
    private static bool Delivers(PeerNode from, PeerNode to, ulong number) =>
        SpinWait.SpinUntil(() =>
        {
            SendRound(from, to, number);
            return to.Handler.Messages.Any(m => m.Context == number) && to.Handler.Messages.Any(m => m.Index == number + 1);
        }, Patience);

    private static void SendRound(PeerNode from, PeerNode to, ulong number)
    {
        from.Send(to, PeerNode.Heartbeat(number));
        from.Send(to, PeerNode.Append(number + 1, bytes: 100));
    }

    /// <summary>Caps the pool, and queues more blocking work than it may have threads.</summary>
    private static void WhileThePoolIsBlocked(Action action)
    {
        ThreadPool.GetMinThreads(out var minimum, out _);
        ThreadPool.GetMaxThreads(out var maximum, out var completionThreads);
        var cap = Math.Max(minimum, Environment.ProcessorCount) + 1;
        var release = new ManualResetEventSlim();
        var blocked = Thread.CurrentThread.IsThreadPoolThread ? 1 : 0;
        Assert.True(ThreadPool.SetMaxThreads(cap, completionThreads));
        try
        {
            for (var i = 0; i < cap; i++)
            {
                ThreadPool.QueueUserWorkItem(_ =>
                {
                    Interlocked.Increment(ref blocked);
                    release.Wait();
                });
            }

            // Threads that the test runner holds never take an item, so a pool without free threads is blocked too.
            Assert.True(SpinWait.SpinUntil(() => Volatile.Read(ref blocked) >= cap || FreeThreads() == 0, TimeSpan.FromSeconds(60)));
            action();
        }
        finally
        {
            release.Set();
            ThreadPool.SetMaxThreads(maximum, completionThreads);
        }
    }

    private static int FreeThreads()
    {
        ThreadPool.GetAvailableThreads(out var free, out _);
        return free;
    }
}
