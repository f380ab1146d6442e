using System.Buffers;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Mux;

namespace Konsul.Mesh.Transport.Tests.Mux;

public sealed class MuxFlowControlTests
{
    private const int MiB = 1024 * 1024;
    private static readonly byte[] Download = new byte[16 * MiB];

    private readonly List<MuxEvent> _events = [];
    private readonly MuxState _client = new(isCaller: true, new MuxLimits());
    private readonly MuxState _server = new(isCaller: false, new MuxLimits());
    private readonly byte[] _buffer = new byte[MiB];

    /// <summary>A client's socket buffers absorb a few MiB, so a stream has grown its window by the time it stalls.</summary>
    [Theory]
    [InlineData(20, 6)]
    [InlineData(45, 10)]
    public void Download_BesideStalledOnes_NeedsFewMoreRoundTrips(int stalled, int roundTrips)
    {
        var (first, alone) = Fetch(4 * MiB);
        _client.Close(first, MuxCode.None, _events);
        for (var i = 0; i < stalled; i++)
        {
            Fetch(2 * MiB);
        }

        Assert.InRange(Fetch(4 * MiB).RoundTrips, alone, roundTrips);
    }

    [Fact]
    public void Downloads_ThatAllStall_BufferNoMoreThanTheBudget()
    {
        const int Streams = 150;
        for (var i = 0; i < Streams; i++)
        {
            Fetch(MiB);
        }

        RoundTrip();
        var budget = new MuxLimits().SharedCredit;
        Assert.InRange(_client.Streams.Sum(s => s.Received.Count), budget / 2, budget + (Streams * MuxLimits.FirstCredit));
    }

    [Theory]
    [InlineData(MuxCode.ConnectionReset, 5)]
    [InlineData(MuxCode.None, 0)]
    public void Reset_OfATcpConnection_KeepsUnreadData(MuxCode code, int kept)
    {
        var stream = _client.TryOpen(MuxStream.Tcp)!;
        RoundTrip();
        _server.Write(_server.Streams.Single(), "error"u8.ToArray());
        _server.Close(_server.Streams.Single(), code, _events);
        RoundTrip();

        Assert.Equal((kept, code), (stream.Received.Count, stream.Fault));
    }

    [Fact]
    public async Task Reset_ToAPeerWithoutTheSetting_IsPrecededByEnd()
    {
        var (old, called) = await TestLink.ConnectAsync();
        await using var owned = old;
        using var link = new MuxConnection(called, new MuxOptions(new BufferBudget()), TimeProvider.System, stream => stream.Reset());
        _ = link.RunAsync();

        // HELLO with only the stream limit, and OPEN.
        await old.WriteAsync(Convert.FromHexString("0000000600000000" + "0001000003E8" + "0101000000000001"));
        var reply = new byte[26 + 16];
        await old.ReadExactlyAsync(reply).AsTask().WaitAsync(TestKit.Eventually.DefaultTimeout);

        Assert.Equal("0300000000000001" + "0400000000000001", Convert.ToHexString(reply[26..]));
    }

    /// <summary>Reads so many bytes of a longer download, and then no more.</summary>
    private (MuxStreamState Stream, int RoundTrips) Fetch(int bytes)
    {
        var stream = _client.TryOpen(MuxStream.Http)!;
        Move(_client, _server);
        _server.Write(_server.Streams.Single(s => s.Slot == stream.Slot), Download);
        var roundTrips = 0;
        for (; bytes > 0; roundTrips++)
        {
            RoundTrip();
            while (stream.Received.Count > 0)
            {
                bytes -= _client.Read(stream, _buffer.AsMemory(0, MuxFrame.MaxPayload))!.Value;
            }
        }

        return (stream, roundTrips);
    }

    private void RoundTrip()
    {
        _client.Now += TimeSpan.FromMilliseconds(40);
        Move(_client, _server);
        Move(_server, _client);
        Assert.Null(_client.Failure ?? _server.Failure);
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
