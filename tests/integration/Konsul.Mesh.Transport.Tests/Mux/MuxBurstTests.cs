using System.Collections.Concurrent;
using System.Net.Sockets;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Mux;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Tests.Loops;
using Konsul.Mesh.Transport.Tests.Sockets;

namespace Konsul.Mesh.Transport.Tests.Mux;

public sealed class MuxBurstTests
{
    [Fact]
    public async Task Streams_ThatArriveTogether_StartOverManyTurnsOfTheLoop()
    {
        const int Crowd = 120;
        Assert.SkipUnless(EventLoops.AreSupported, "Event loops need Linux.");
        await using var pair = await Pair.OpenAsync("loops");
        var options = new MuxOptions(new BufferBudget());
        var turns = new ConcurrentQueue<long>();
        using var caller = new MuxConnection(new NetworkStream(pair.Peer), options, TimeProvider.System);
        using var called = new MuxConnection(pair.Own, options, TimeProvider.System, _ => turns.Enqueue(EventLoop.Current?.Turn ?? 0));
        _ = caller.RunAsync();
        for (var i = 0; i < Crowd; i++)
        {
            await caller.TryOpen()!.WriteAsync("x"u8.ToArray());
        }

        var own = (LoopStream)pair.Own;
        own.StaysOnLoop = true;
        _ = await own.Loop.RunAsync(called.RunAsync);
        await Eventually.TrueAsync(() => turns.Count == Crowd, () => turns.Count);

        Assert.InRange(turns.CountBy(turn => turn).Max(turn => turn.Value), 1, 20);
    }
}
