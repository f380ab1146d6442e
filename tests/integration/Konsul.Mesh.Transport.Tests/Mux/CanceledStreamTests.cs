using System.Buffers;
using Konsul.Mesh.Transport.Mux;

namespace Konsul.Mesh.Transport.Tests.Mux;

/// <summary>Canceled streams slow a link's client down. They close the link only if it does not read.</summary>
public sealed class CanceledStreamTests
{
    private readonly List<MuxEvent> _events = [];
    private readonly MuxState _caller = new(isCaller: true, new MuxLimits());
    private readonly MuxState _called = new(isCaller: false, new MuxLimits { MaxCanceled = 100 });

    private IEnumerable<MuxStreamState> Served => _events.Where(e => e.Type == MuxEventType.Opened).Select(e => e.Stream!);

    [Fact]
    public void Stream_BehindManyCanceledOnes_WaitsOneRoundTrip()
    {
        Cancel(1500);
        var bystander = _caller.TryOpen(MuxStream.Http)!;
        _caller.Write(bystander, "GET"u8.ToArray());

        Move(_caller, _called);
        Assert.Equal(1100, Served.Count());

        Move(_called, _caller);
        Move(_caller, _called);
        Assert.Equal((1101, 3), (Served.Count(), Served.Last().Received.Count));
    }

    [Fact]
    public void Caller_WhoseServerFallsBehind_OpensNoMoreUntilItCatchesUp()
    {
        Assert.Equal(2000, Cancel(5000));

        Move(_caller, _called);
        Move(_called, _caller);

        Assert.Equal(1, Cancel(1));
    }

    [Fact]
    public void Link_WhateverTheOrderOfCancellationsAndDeliveries_StaysOpen()
    {
        var (random, canceled) = (new Random(1), 0);
        while (canceled < 100_000)
        {
            canceled += Cancel(random.Next(3000));
            var (from, to) = random.Next(2) == 0 ? (_caller, _called) : (_called, _caller);
            Move(from, to);
            _events.Clear();

            Assert.Null(_caller.Failure ?? _called.Failure);
        }
    }

    /// <summary>It sends PING replies blindly, but cannot guess the nonce.</summary>
    [Fact]
    public void Client_ThatCancelsWithoutReading_IsCutOff()
    {
        Move(_caller, _called);
        for (ushort generation = 1; generation < 20_000 && _called.Failure is null; generation++)
        {
            Send(new MuxFrame(MuxFrameType.Open, MuxStream.Http, 0, 0, generation));
            Send(new MuxFrame(MuxFrameType.Reset, 0, 0, 0, generation));
            Send(new MuxFrame(MuxFrameType.Ping, MuxFrame.Ack, 0, 0, 0));
        }

        Assert.Equal((MuxCode.Flood, 1100), (_called.Failure, Served.Count()));

        void Send(MuxFrame frame)
        {
            var bytes = new byte[MuxFrame.HeadLength];
            frame.Write(bytes);
            _called.Receive(bytes, _events);
        }
    }

    /// <returns>How many streams the caller could open.</returns>
    private int Cancel(int count)
    {
        var opened = 0;
        for (; opened < count && _caller.TryOpen(MuxStream.Http) is { } stream; opened++)
        {
            _caller.Close(stream, MuxCode.None, _events);
        }

        return opened;
    }

    private void Move(MuxState from, MuxState to)
    {
        while (from.TryTakeOutput(_events, out var output))
        {
            to.Receive(output, _events);
            ArrayPool<byte>.Shared.Return(output.Array!);
        }
    }
}
