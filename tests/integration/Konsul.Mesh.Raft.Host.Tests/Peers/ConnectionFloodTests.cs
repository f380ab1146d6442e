using System.Net.Sockets;

namespace Konsul.Mesh.Raft.Host.Tests.Peers;

/// <summary>Looks at the memory of the whole process, so nothing else may run beside it.</summary>
[CollectionDefinition(nameof(ConnectionFloodTests), DisableParallelization = true)]
[Collection(nameof(ConnectionFloodTests))]
public sealed class ConnectionFloodTests
{
    [Fact]
    public async Task Garbage_TenThousandConnections_StayBoundedAndLeaveNothingBehind()
    {
        await using var target = PeerNode.Start(2);
        await using var good = PeerNode.Start(1);
        var (most, before) = (0, GC.GetTotalMemory(forceFullCollection: true));

        await Parallel.ForEachAsync(Enumerable.Range(0, 10_000), new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (n, cancellation) =>
        {
            var garbage = new byte[n % 200];
            new Random(n).NextBytes(garbage);
            try
            {
                using var socket = await RawPeer.ConnectAsync(target.Address);
                await socket.SendAsync(garbage, cancellation);
            }
            catch (SocketException)
            {
                // Ended by the other side in the middle of it.
            }

            InterlockedMax(ref most, target.Transport.Handshakes);
        });

        await target.HoldsAsync("all are gone", n => n.Transport.Handshakes == 0);
        Assert.Equal(2UL, (await good.Transport.HelloAsync(target.Address)).NodeId);
        Assert.InRange(most, 1, 64);
        target.Log.Lines.Clear();
        Assert.InRange(GC.GetTotalMemory(forceFullCollection: true) - before, long.MinValue, 32 * 1024 * 1024);
    }

    private static void InterlockedMax(ref int most, int value)
    {
        for (var seen = Volatile.Read(ref most); seen < value;)
        {
            seen = Interlocked.CompareExchange(ref most, value, seen);
        }
    }
}
