using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Tests.Streams;

namespace Konsul.Mesh.Transport.Tests.Sockets;

/// <summary>Idle sockets that receive bulk data under a memory limit of 64 MiB, while no monitor samples them.</summary>
public sealed class WakingSocketTests
{
    private const int MiB = 1024 * 1024;
    private const int Bulk = 7000;
    private readonly BufferBudget _budget = new();
    private int _resets;

    public WakingSocketTests()
    {
        Assert.SkipUnless(EventLoops.AreSupported && Environment.OSVersion.Version >= new Version(5, 15), "It needs Linux 5.15.");
        _budget.Resize(64 * MiB, otherBytes: 28 * MiB);
        _budget.Holders.Reset += () => Interlocked.Increment(ref _resets);
    }

    [Fact]
    public async Task Backlog_IsCountedAtOnce_AndUntilTheSocketCloses()
    {
        await using var pair = await Pair.OpenAsync("loops", _budget);

        await ReadPartOfBulkAsync(pair);
        var whileOpen = _budget.Used;
        await pair.Own.DisposeAsync();

        Assert.InRange(whileOpen, Bulk, MiB);
        Assert.Equal((0, 0), (_budget.Used, _resets));
    }

    [Fact]
    public async Task Backlog_WhileOverdrawn_ResetsTheSocket()
    {
        await using var pair = await Pair.OpenAsync("loops", _budget);
        _budget.AddHeld(64 * MiB);

        await ReadPartOfBulkAsync(pair);

        var receiving = pair.Peer.ReceiveAsync(new byte[1]).WaitAsync(Eventually.DefaultTimeout);
        var failure = await Assert.ThrowsAsync<SocketException>(() => receiving);
        Assert.Equal(SocketError.ConnectionReset, failure.SocketErrorCode);
        await Eventually.TrueAsync(() => _resets == 1, () => _resets);
    }

    [Theory]
    [InlineData(10, 3000, 0, false)]
    [InlineData(100, 1000, 0, false)]
    [InlineData(100, 3000, 0, true)]
    [InlineData(100, 3000, 3, false)]
    public async Task Burst_LeavesRoomForTheSocketsThatWereNotReadYet(int wakes, int idleSockets, int samplesSince, bool sheds)
    {
        await using var pair = await Pair.OpenAsync("loops", _budget);
        _budget.AddHeld(10 * MiB);
        _budget.AddSockets(idleSockets);
        Enumerable.Range(0, wakes).ToList().ForEach(_ => _budget.Sockets.CountWake());
        Enumerable.Range(0, samplesSince).ToList().ForEach(_ => _budget.DecayExpected());

        await ReadPartOfBulkAsync(pair);
        var rest = await Record.ExceptionAsync(async () =>
        {
            await pair.Own.ReadExactlyAsync(new byte[Bulk - BlockPool.SmallBlock]);
            await (sheds ? pair.Own.ReadExactlyAsync(new byte[1]).AsTask().WaitAsync(Eventually.DefaultTimeout) : Task.CompletedTask);
        });

        Assert.Equal((sheds, sheds), (rest is not null, pair.Own.IsShed));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task SmallMessageOrRunningTransfer_WhileOverdrawn_GoesOn(bool isRunning)
    {
        await using var pair = await Pair.OpenAsync("loops", _budget);
        if (isRunning)
        {
            await pair.Peer.SendAsync(new byte[Bulk]);
            await pair.Own.ReadExactlyAsync(new byte[Bulk]);
            _budget.Holders.Sample(TimeSpan.FromSeconds(2));
        }

        _budget.AddHeld((MiB / 4) - _budget.Excess);
        for (var i = 0; i < 10; i++)
        {
            var size = isRunning ? Bulk : 1000;
            await pair.Peer.SendAsync(new byte[size]);
            await pair.Own.ReadExactlyAsync(new byte[Math.Min(size, BlockPool.SmallBlock)]);
            await pair.Own.ReadExactlyAsync(new byte[Math.Max(0, size - BlockPool.SmallBlock)]);
        }

        Assert.Equal(0, _resets);
    }

    [Fact]
    public async Task TlsData_WhileOthersAreStarting_WaitsForThem()
    {
        await using var pair = await Pair.OpenAsync("loops", _budget);
        var (own, peer) = await TlsStreamTests.HandshakeAsync(pair);
        _budget.AddExpected(64 * MiB, requests: 0);
        await peer.WriteAsync(new byte[Bulk]);

        var reading = own.ReadExactlyAsync(new byte[Bulk]).AsTask();
        await Eventually.TrueAsync(() => _budget.Admission.Count == 1, () => reading.Status);
        _budget.AddExpected(-64 * MiB, requests: 0);
        _budget.Admission.Advance(TimeSpan.Zero);

        await reading.WaitAsync(Eventually.DefaultTimeout);
    }

    [Theory]
    [InlineData(100, 0)]
    [InlineData(Bulk, 1)]
    public async Task FirstRead_WhileOthersAreStarting_WaitsOnlyForBulkData(int bytes, int waiting)
    {
        await using var pair = await Pair.OpenAsync("loops", _budget);
        _budget.AddExpected(64 * MiB, requests: 0);
        await pair.Peer.SendAsync(new byte[bytes]);
        _ = await pair.Own.ReadAsync(Memory<byte>.Empty);

        var mayRead = pair.Own.WaitBeforeBulkReadAsync().AsTask();

        Assert.Equal(waiting, _budget.Admission.Count);
        _budget.AddExpected(-64 * MiB, requests: 0);
        _budget.Admission.Advance(TimeSpan.Zero);
        await mayRead.WaitAsync(Eventually.DefaultTimeout);
    }

    [Fact]
    public async Task Http2Upload_KeepsRoomForItsWindow_UntilItsSocketCloses()
    {
        await using var pair = await Pair.OpenAsync("loops", _budget);
        await pair.Peer.SendAsync(new byte[Bulk]);
        _ = await pair.Own.ReadAsync(Memory<byte>.Empty);
        await pair.Own.WaitBeforeBulkReadAsync();
        await pair.Own.ReadExactlyAsync(new byte[Bulk]);

        _budget.Holders.Sample(TimeSpan.Zero);
        var whileUploading = _budget.Reserved;
        await pair.Own.DisposeAsync();
        _budget.Holders.Sample(TimeSpan.Zero);

        Assert.Equal((64 * 1024, 0), (whileUploading, _budget.Reserved));
    }

    [Fact]
    public async Task TlsSession_ThatHasCarriedBulkData_NeedsLessToWakeAgain()
    {
        await using var pair = await Pair.OpenAsync("loops", _budget);
        var (own, peer) = await TlsStreamTests.HandshakeAsync(pair);
        var before = _budget.Sockets.WakeReserve;

        await own.WriteAsync(new byte[2 * Bulk]);
        await peer.ReadExactlyAsync(new byte[2 * Bulk]);
        var after = _budget.Sockets.WakeReserve;
        await own.DisposeAsync();

        Assert.Equal((34 * 1024, 22 * 1024, 0), (before, after, _budget.Sockets.WakeReserve));
    }

    [Fact]
    public async Task TlsData_WhileConnectionsHaveTakenTheLimit_ResetsTheSocket()
    {
        await using var pair = await Pair.OpenAsync("loops", _budget);
        var (own, peer) = await TlsStreamTests.HandshakeAsync(pair);
        _budget.Sockets.AddOpen(500);
        _budget.Sockets.AddTlsSessions(500);
        _budget.Resize(64 * MiB, otherBytes: 59 * MiB);

        await own.WriteAsync(new byte[Bulk]);

        await Assert.ThrowsAsync<IOException>(() => peer.CopyToAsync(Stream.Null).WaitAsync(Eventually.DefaultTimeout));
    }

    [Theory]
    [InlineData(false, 64)]
    [InlineData(true, 16)]
    public async Task DialedSocket_AmongMany_StartsSmallAndGrowsOnlyWithRoom(bool isConstrained, int expectedKibibytes)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await using var transport = Pair.Transport("loops", _budget);
        _budget.AddSockets(200);
        await using var dialed = await transport.ConnectAsync(listener.LocalEndpoint, default);
        using var peer = await listener.AcceptSocketAsync();
        var atFirst = ReceiveKibibytesOf(dialed);
        _budget.AddExpected(-_budget.Expected, requests: 0);
        _budget.AddHeld(isConstrained ? _budget.Size * 3 / 4 : 0);

        await peer.SendAsync(new byte[Bulk]);
        await dialed.ReadExactlyAsync(new byte[Bulk]);

        Assert.Equal((8, expectedKibibytes), (atFirst, ReceiveKibibytesOf(dialed)));
    }

    [Fact]
    public async Task AcceptedSockets_UnderALargeLimit_StartSmallOnceThereAreMany()
    {
        _budget.Resize(256 * MiB, otherBytes: 28 * MiB);
        await using var transport = Pair.Transport("loops", _budget);
        using var listener = new TestListener(transport);

        var amongFew = await AcceptAsync();
        _budget.AddSockets(1000);
        await AcceptAsync();

        Assert.Equal((64, 8), (amongFew, await AcceptAsync()));

        async Task<int> AcceptAsync()
        {
            using var peer = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await peer.ConnectAsync(listener.EndPoint);
            await using var accepted = await listener.AcceptAsync();
            return ReceiveKibibytesOf(accepted);
        }
    }

    private static async Task ReadPartOfBulkAsync(Pair pair)
    {
        await pair.Peer.SendAsync(new byte[Bulk]);
        await pair.Own.ReadExactlyAsync(new byte[BlockPool.SmallBlock]);
    }

    private static int ReceiveKibibytesOf(SocketStream socket)
    {
        const int SolSocket = 1;
        const int SoReceiveBuffer = 8;
        Span<byte> value = stackalloc byte[sizeof(int)];
        Assert.True(socket.TryGetOption(SolSocket, SoReceiveBuffer, value));
        return BitConverter.ToInt32(value) / 1024;
    }
}
