using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Streams;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.Http2ServerConformanceTests;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.Http2Wire;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.ServerRig;

namespace Konsul.Mesh.Proxy.Core.Tests.Http.Http2;

/// <summary>Streams, flow control, limits and the lifetime of a server connection.</summary>
public sealed partial class Http2ServerTests
{
    private static readonly byte[] Ok = [.. "HTTP/1.1 200 OK\r\n\r\n"u8];

    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(100)]
    public async Task Request_InFragments_ArrivesWhole(int maxRead)
    {
        using var rig = new ServerRig(wrap: s => new Tap(s) { MaxRead = maxRead });
        var block = Block(":method=POST|:scheme=http|:path=/upload|:authority=a|content-length=5");

        await rig.SendAsync(
        [
            .. Frame(Headers, 0x28, 1, [2, 0, 0, 0, 0, 7, .. block[..9], 0, 0]), .. Frame(Continuation, 0, 1),
            .. Frame(Continuation, EndHeaders, 1, block.AsSpan(9)), .. Frame(Data, 8, 1, [1, .. "abc"u8, 0]), .. Frame(Data, 0, 1),
            .. Frame(Data, 0, 1, "de"u8), .. Request(1, true, "x-sum=5|content-length=1|host=b"),
        ]);
        using var stream = await rig.AcceptAsync();

        Assert.Equal("POST /upload HTTP/1.1|host: a|content-length: 5||", Show(stream.Head));
        Assert.Equal("abcde", Encoding.ASCII.GetString(await ReadToEndAsync(stream)));
        Assert.Equal("x-sum: 5|", Show(stream.Trailers));
    }

    [Fact]
    public async Task Response_IsFramedWithoutExtraFrames()
    {
        using var rig = new ServerRig();
        using var first = await rig.OpenAsync(1, endStream: true);
        using var second = await rig.OpenAsync(3, endStream: true);

        first.WriteHead("HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n"u8, endStream: false);
        first.WriteHead(Ok, endStream: false);
        first.WriteHead("HTTP/1.1 100 Continue\r\n\r\n"u8, endStream: false);
        await first.WriteAsync(new byte[20_000], endStream: true);
        second.WriteHead(Ok, endStream: false);
        second.WriteTrailers("Grpc-Status: 0\r\n"u8);

        Assert.Equal(
            "Headers 1 :status: 103, link: </a>|Headers 1 :status: 200|Data 1 16384|Data 1 3616 end"
            + "|Headers 3 :status: 200|Headers 3 grpc-status: 0 end",
            await rig.ExchangeAsync());
        await Assert.ThrowsAsync<IOException>(async () => await first.WriteAsync(new byte[1], endStream: false));
    }

    [Fact]
    public async Task Write_FollowsWindowUpdatesAndChangesOfTheInitialWindow()
    {
        using var rig = new ServerRig(preface: [.. Magic, .. InitialWindow(3)]);
        using var stream = await rig.OpenAsync(1, endStream: true);
        stream.WriteHead(Ok, endStream: false);

        var writing = stream.WriteAsync(new byte[10], endStream: true).AsTask();

        Assert.Equal("Headers 1 :status: 200|Data 1 3", await rig.ExchangeAsync());
        Assert.Equal("", await rig.ExchangeAsync([.. InitialWindow(1), .. Frame(WindowUpdate, 0, 1, Number(2))]));
        Assert.Equal("Data 1 4", await rig.ExchangeAsync(InitialWindow(5)));
        Assert.False(writing.IsCompleted);
        Assert.Equal("Data 1 3 end", await rig.ExchangeAsync(Frame(WindowUpdate, 0, 1, Number(9))));
        await writing.WaitAsync(Limit);
    }

    [Fact]
    public async Task HeaderTableSize_Lowered_IsConfirmedByTheNextBlockOnly()
    {
        using var rig = new ServerRig(preface: [.. Magic, .. Frame(Settings, 0, 0, [0, 1, .. Number(0)])]);
        using var first = await rig.OpenAsync(1, endStream: true);
        using var second = await rig.OpenAsync(3, endStream: true);

        first.WriteHead(Ok, endStream: true);
        second.WriteHead(Ok, endStream: true);

        Assert.Equal([0x20, 0x88], (await rig.ReadAsync())!.Value.Payload);
        Assert.Equal([0x88], (await rig.ReadAsync())!.Value.Payload);
    }

    [Fact]
    public async Task Stream_ThatIsShed_IsResetAndFreesItsData()
    {
        var budget = new BufferBudget().Using(0);
        using var rig = new ServerRig(Defaults with { Buffers = budget });
        using var stream = await rig.OpenAsync(1, endStream: false);
        await rig.ExchangeAsync([.. Times(4, _ => Frame(Data, 0, 1, new byte[16_000]))]);

        Assert.Equal(48_000, await stream.ReadAsync(new byte[48_000]));

        Assert.True(((IResettable)stream).TryReset());
        Assert.Equal(("WindowUpdate 1|Reset 1 EnhanceYourCalm", 0), (await rig.ExchangeAsync(), stream.Available));
        await Assert.ThrowsAsync<IOException>(() => stream.ReadAsync(new byte[1]).AsTask());
    }

    [Fact]
    public async Task Upload_BesideStalledStreamsThatFillMostOfTheWindow_GetsCredit()
    {
        const int Piece = 16_000;
        using var rig = new ServerRig(Defaults with { StreamWindow = 5 * Piece, ConnectionWindow = 5 * Piece });
        using var stalled = await rig.OpenAsync(1, endStream: false);
        using var moving = await rig.OpenAsync(3, endStream: false);
        await rig.ExchangeAsync([.. Times(4, _ => Frame(Data, 0, 1, new byte[Piece])), .. Frame(Data, 0, 3, new byte[Piece])]);

        Assert.Equal(Piece, await moving.ReadAsync(new byte[Piece]));
        Assert.Equal(Frame(WindowUpdate, 0, 0, Number(Piece)), await ReadRawAsync(rig));

        stalled.Dispose();
        Assert.Equal(Frame(Reset, 0, 1, Number(2)), await ReadRawAsync(rig));
        Assert.Equal(Frame(WindowUpdate, 0, 0, Number(4 * Piece)), await ReadRawAsync(rig));
    }

    [Theory]
    [InlineData("reset")]
    [InlineData("close")]
    [InlineData("handler")]
    public async Task Abort_FailsThePendingReadAndWrite(string cause)
    {
        using var rig = new ServerRig(preface: [.. Magic, .. InitialWindow(0)]);
        using var stream = await rig.OpenAsync(1, endStream: false);
        stream.WriteHead(Ok, endStream: false);
        var (reading, writing) = (stream.ReadAsync(new byte[1]).AsTask(), stream.WriteAsync(new byte[1], endStream: true).AsTask());

        switch (cause)
        {
            case "reset":
                await rig.SendAsync(Frame(Reset, 0, 1, Number(8)));
                break;
            case "close":
                rig.CloseClient();
                break;
            default:
                stream.Reset(Http2ErrorCode.Cancel);
                stream.Reset(Http2ErrorCode.Internal);
                Assert.Equal("Headers 1 :status: 200|Reset 1 Cancel", await rig.ExchangeAsync());
                break;
        }

        await Assert.ThrowsAsync<IOException>(() => reading.WaitAsync(Limit));
        await Assert.ThrowsAsync<IOException>(() => writing.WaitAsync(Limit));
        Assert.True(stream is { HasFailed: true, HasPeerEnded: false, Aborted.IsCancellationRequested: true });
    }

    [Fact]
    public async Task Read_Canceled_LeavesTheStreamUsable()
    {
        using var rig = new ServerRig();
        using var stream = await rig.OpenAsync(1, endStream: false);
        using var cancel = new CancellationTokenSource();
        var canceled = stream.ReadAsync(new byte[9], cancel.Token).AsTask();

        await cancel.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => canceled.WaitAsync(Limit));
        var waiting = stream.ReadAsync(Memory<byte>.Empty).AsTask();
        Assert.Equal("", await rig.ExchangeAsync(Frame(Data, EndStream, 1, 1, 2, 3)));
        Assert.Equal((0, true, 3), (await waiting.WaitAsync(Limit), stream.HasPeerEnded, stream.Available));
        Assert.Equal([1, 2, 3], await ReadToEndAsync(stream));
    }

    [Fact]
    public async Task Dispose_ResetsAnUnfinishedStream()
    {
        using var rig = new ServerRig();
        var (answered, unanswered) = (await rig.OpenAsync(1, endStream: false), await rig.OpenAsync(3, endStream: true));
        answered.WriteHead(Ok, endStream: true);

        answered.Dispose();
        unanswered.Dispose();

        Assert.Equal("Headers 1 :status: 200 end|Reset 1 None|Reset 3 Internal", await rig.ExchangeAsync(Frame(Data, EndStream, 1, 1)));
    }

    [Fact]
    public async Task Aborted_OfALaterStream_RunsNoCallbackOfAnEarlierOne()
    {
        using var rig = new ServerRig();
        var calls = new List<int>();
        using (var first = await rig.OpenAsync(1, endStream: true))
        {
            first.Aborted.Register(() => calls.Add(1));
            first.WriteHead(Ok, endStream: true);
        }

        using var second = await rig.OpenAsync(3, endStream: true);
        second.Aborted.Register(() => calls.Add(3));
        second.Reset(Http2ErrorCode.Cancel);

        Assert.Equal([3], calls);
    }

    [Fact]
    public async Task Streams_ResetWhileTheirHandlersRun_AreLimited()
    {
        using var rig = new ServerRig(Defaults with { MaxStreams = 50 });
        for (var round = 0; round < 2; round++)
        {
            Assert.Equal("", await rig.ExchangeAsync(Times(50, i => Request((100 * round) + (2 * i) + 1, endStream: true))));
            Assert.Equal("", await rig.ExchangeAsync(Times(50, i => Frame(Reset, 0, (100 * round) + (2 * i) + 1, Number(8)))));
        }

        Assert.Equal("Reset 201 EnhanceYourCalm", await rig.ExchangeAsync(Request(201, endStream: true)));
        (await rig.AcceptAsync()).Dispose();
        Assert.Equal(("", 100), (await rig.ExchangeAsync(Request(203, endStream: true)), rig.Waiting));
    }

    [Fact]
    public async Task RapidReset_ReachesNoHandlerAndEndsTheConnection()
    {
        using var rig = new ServerRig(Defaults with { MaxStreams = 50 });
        var id = -1;
        byte[] Pairs() => Times(60, _ => [.. Request(id += 2, endStream: true), .. Frame(Reset, 0, id, Number(8))]);

        Assert.Equal("", await rig.ExchangeAsync(Pairs()));
        rig.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal("", await rig.ExchangeAsync(Pairs()));

        Assert.Equal(("GoAway 321 EnhanceYourCalm", 0), (await rig.ExchangeAsync(Pairs()), rig.Waiting));
        await rig.Running.WaitAsync(Limit);
    }

    [Fact]
    public async Task Pings_WhoseAcknowledgementsAreNotRead_EndTheConnection()
    {
        using var rig = new ServerRig(wrap: s => new Tap(s) { IsWriteBlocked = true });
        await rig.SendAsync(Request(1, endStream: true));
        var stream = await rig.AcceptAsync();

        await rig.SendAsync(Times(20_002, _ => Frame(Ping, 0, 0, new byte[8])));

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.Delay(Limit, stream.Aborted));
        stream.Dispose();
        rig.Time.Advance(TimeSpan.FromSeconds(2));
        await rig.Running.WaitAsync(Limit);
    }

    [Fact]
    public async Task Shutdown_ServesOpenAndCrossingStreamsThenCloses()
    {
        using var rig = new ServerRig();
        var open = await rig.OpenAsync(1, endStream: true);

        rig.Server.Shutdown();

        Assert.Equal($"GoAway {int.MaxValue} None", await rig.ExchangeAsync(Request(3, endStream: true)));
        using (var crossing = await rig.AcceptAsync())
        {
            crossing.WriteHead(Ok, endStream: true);
        }

        open.WriteHead(Ok, endStream: true);
        Assert.Equal("Headers 3 :status: 200 end|Headers 1 :status: 200 end|GoAway 3 None", await rig.ReadToCloseAsync());
        Assert.False(rig.Running.IsCompleted);
        open.Dispose();
        await rig.Running.WaitAsync(Limit);
    }

    [Fact]
    public async Task IdleTimeout_CountsFromTheEndOfTheLastStream()
    {
        using var rig = new ServerRig();
        using var stream = await rig.OpenAsync(1, endStream: true);
        rig.Time.Advance(TimeSpan.FromMinutes(5));
        stream.WriteHead(Ok, endStream: true);

        rig.Time.Advance(TimeSpan.FromSeconds(119));
        Assert.Equal("Headers 1 :status: 200 end", await rig.ExchangeAsync());
        rig.Time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal("GoAway 1 None", await rig.ReadToCloseAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task HeadTimeout_EndsAnIncompletePrefaceOrBlock(bool isPreface)
    {
        Tap? tap = null;
        byte[] sent = isPreface ? Magic : [.. Magic, .. Frame(Settings, 0, 0), .. Frame(Headers, 0, 1, Get)];
        using var rig = new ServerRig(preface: sent, wrap: s => tap = new Tap(s));
        await Eventually.TrueAsync(() => tap!.Consumed == sent.Length, () => tap!.Consumed);

        rig.Time.Advance(TimeSpan.FromSeconds(10));

        Assert.Equal("GoAway 0 Internal", await rig.ReadToCloseAsync());
    }

    /// <summary>A PING would wait behind the data that a slow client has yet to read.</summary>
    [Fact]
    public async Task Stream_OfASilentClient_StaysOpenWithoutAPing()
    {
        using var rig = new ServerRig();
        using var stream = await rig.OpenAsync(1, endStream: true);

        rig.Time.Advance(TimeSpan.FromMinutes(10));

        Assert.False(stream.Aborted.IsCancellationRequested);
        Assert.Equal("", await rig.ExchangeAsync());
    }

    [Fact]
    public async Task Connection_SilentAfterABurst_WaitsWithoutABuffer()
    {
        Tap? tap = null;
        using var rig = new ServerRig(wrap: s => tap = new Tap(s));
        await rig.ExchangeAsync();
        Assert.NotEqual(0, tap!.ReadSizes.Last());

        rig.Time.Advance(TimeSpan.FromSeconds(1));

        await Eventually.TrueAsync(() => tap.ReadSizes.Last() == 0, () => tap.ReadSizes.Last());
        Assert.Equal(1, (await rig.OpenAsync(1, endStream: true)).Id);
    }

    private static byte[] InitialWindow(int size) => Frame(Settings, 0, 0, [0, 4, .. Number(size)]);

    private static async Task<byte[]> ReadRawAsync(ServerRig rig)
    {
        var (frame, payload) = (await rig.ReadAsync())!.Value;
        return Frame((byte)frame.Type, frame.Flags, frame.Stream, payload);
    }

    /// <summary>Observes and hinders the server's I/O.</summary>
    private sealed class Tap(Stream inner) : DuplexStream
    {
        private volatile int _consumed;
        private int _read;

        public int MaxRead { get; init; } = int.MaxValue;

        public bool IsWriteBlocked { get; init; }

        public ConcurrentQueue<int> ReadSizes { get; } = new();

        /// <summary>Bytes that the server had processed when it began its last read.</summary>
        public int Consumed => _consumed;

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            _consumed = _read;
            ReadSizes.Enqueue(buffer.Length);
            if (buffer.IsEmpty && inner is NetworkStream network)
            {
                // .NET ends a zero-byte read at any readiness event, even a late one for bytes that have been read. A peek does not.
                await network.Socket.ReceiveAsync(new byte[1], SocketFlags.Peek, cancellationToken);
                return 0;
            }

            var count = await inner.ReadAsync(buffer[..Math.Min(buffer.Length, MaxRead)], cancellationToken);
            _read += count;
            return count;
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            IsWriteBlocked ? new ValueTask(new TaskCompletionSource().Task) : inner.WriteAsync(buffer, cancellationToken);

        protected override void Dispose(bool disposing)
        {
            inner.Dispose();
            base.Dispose(disposing);
        }
    }
}
