using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Transport.Tests.Sockets;

/// <summary>The only tests that use the process's pipes, so they see all of them.</summary>
public sealed class SocketRelayReaderTests : IAsyncLifetime
{
    private static readonly byte[] Data = RandomNumberGenerator.GetBytes(12 * 1024 * 1024);
    private readonly SocketTransport _transport = Pair.Transport("loops");
    private readonly Socket _sender = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly Socket _receiver = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly TaskCompletionSource _spliced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private LoopStream _source = null!;
    private LoopStream _destination = null!;
    private int _largestChunk;

    public async ValueTask InitializeAsync()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Event loops need Linux.");
        using var listener = new TestListener(_transport);
        await _sender.ConnectAsync(listener.EndPoint);
        _source = (LoopStream)await listener.AcceptAsync();
        await _receiver.ConnectAsync(listener.EndPoint);
        _destination = (LoopStream)await listener.AcceptAsync();
    }

    public async ValueTask DisposeAsync()
    {
        _sender.Dispose();
        _receiver.Dispose();
        await _transport.DisposeAsync();
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Relay_OfBulkData_DeliversAllOfItWithOrWithoutAPipe(bool maySplice, bool hasPipe)
    {
        var taken = hasPipe ? [] : RentAllPipes();
        try
        {
            Assert.NotSame(_source.Loop, _destination.Loop);
            var sending = SendAndCloseAsync(Data.AsMemory(5));
            var relay = RelayAsync(maySplice, prefix: Data[..5]);

            Assert.True((await ReceiveAsync()).AsSpan().SequenceEqual(Data));
            await Task.WhenAll(sending, relay);
            Assert.Equal(maySplice && hasPipe, _spliced.Task.IsCompleted);
            Assert.True(_spliced.Task.IsCompleted || _largestChunk <= IRelayReader.MaxCopiedChunk);
            Assert.Same(_source.Loop, _destination.Loop);
        }
        finally
        {
            taken.ForEach(p => p.Return());
        }
    }

    [Fact]
    public async Task Read_AfterBulkData_SplicesUntilSeveralChunksAreSmall()
    {
        using var reader = new SocketRelayReader(_source, _destination, isClient: true, maySplice: true, default);
        List<bool> spliced = [];
        foreach (var size in new[] { 16 * 1024, IRelayReader.MaxCopiedChunk, 1, 1, 1, 1, 1 })
        {
            await _sender.SendAsync(Data.AsMemory(0, size));
            await Eventually.TrueAsync(() => _source.Peek(new byte[size]) == size, () => size);
            Assert.Equal(size, await reader.ReadAsync(default));
            spliced.Add(reader.IsSpliced);
        }

        Assert.Equal([false, false, true, true, true, true, false], spliced);
    }

    [Fact]
    public async Task Relay_WhoseSourceIsReset_FailsInsteadOfEnding()
    {
        await _sender.SendAsync(Data.AsMemory(0, 64 * 1024));
        var relay = RelayAsync();
        await new NetworkStream(_receiver).ReadExactlyAsync(new byte[64 * 1024]).AsTask().WaitAsync(Eventually.DefaultTimeout);

        _sender.Close(timeout: 0);

        Assert.Equal(SocketError.ConnectionReset, await FailureOfAsync(relay));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Relay_WhoseDestinationGoesAwayWhileSplicing_LeavesNoDataInThePool(bool isResetByPeer)
    {
        var pipes = RentAllPipes();
        pipes.ForEach(p => p.Return());
        _ = _sender.SendAsync(Data);
        var relay = RelayAsync();
        await _spliced.Task.WaitAsync(Eventually.DefaultTimeout);

        if (isResetByPeer)
        {
            _receiver.Close(timeout: 0);
        }
        else
        {
            _destination.Reset();
        }

        var failure = await Record.ExceptionAsync(() => relay.WaitAsync(Eventually.DefaultTimeout));
        Assert.True(failure is IOException or ObjectDisposedException);
        var after = RentAllPipes();
        var (count, bytes) = (after.Count, after.Sum(p => p.Count));
        after.ForEach(p => p.Return());
        Assert.Equal((pipes.Count, 0), (count, bytes));
    }

    [Fact]
    public async Task Relay_WithUrgentData_ContinuesPastIt()
    {
        var relay = RelayAsync();
        var receiving = ReceiveAsync();

        await _sender.SendAsync(Data.AsMemory(0, 1_000_000));
        await _sender.SendAsync(new byte[1], SocketFlags.OutOfBand);
        await SendAndCloseAsync(Data.AsMemory(1_000_000, 1000));

        Assert.True((await receiving).AsSpan().SequenceEqual(Data.AsSpan(0, 1_001_000)));
        await relay;
    }

    [Fact]
    public async Task BoundSocket_KeepsItsPortAndJoinsTheLoop()
    {
        using var listener = new TestListener(_transport);
        using var bound = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        bound.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var local = bound.LocalEndPoint;

        await using var dialed = await BoundSocket.ConnectAsync(bound, (IPEndPoint)listener.EndPoint, _source, default);
        await using var accepted = await listener.AcceptAsync();
        await dialed.WriteAsync(new byte[3]);

        Assert.Equal((local, _source.Loop), (accepted.RemoteEndPoint, ((LoopStream)dialed).Loop));
        Assert.Equal(3, await accepted.ReadAsync(new byte[10]));
    }

    private static List<SplicePipe> RentAllPipes()
    {
        List<SplicePipe> pipes = [];
        while (pipes.Count <= 16 && SplicePipe.TryRent() is { } pipe)
        {
            pipes.Add(pipe);
        }

        Assert.InRange(pipes.Count, 1, 16);
        return pipes;
    }

    private static async Task<SocketError?> FailureOfAsync(Task relay) =>
        ((await Assert.ThrowsAsync<IOException>(() => relay.WaitAsync(Eventually.DefaultTimeout))).InnerException as SocketException)
        ?.SocketErrorCode;

    private async Task RelayAsync(bool maySplice = true, byte[]? prefix = null)
    {
        using var reader = new SocketRelayReader(_source, _destination, isClient: true, maySplice, prefix);
        while (await reader.ReadAsync(default) is > 0 and var count)
        {
            _largestChunk = Math.Max(_largestChunk, count);
            if (reader.IsSpliced)
            {
                _spliced.TrySetResult();
            }

            await reader.WriteToAsync(_destination, default);
        }

        _destination.ShutdownSend();
    }

    private async Task SendAndCloseAsync(ReadOnlyMemory<byte> bytes)
    {
        await new NetworkStream(_sender).WriteAsync(bytes);
        _sender.Shutdown(SocketShutdown.Send);
    }

    private async Task<byte[]> ReceiveAsync()
    {
        using var received = new MemoryStream();
        await new NetworkStream(_receiver).CopyToAsync(received).WaitAsync(Eventually.DefaultTimeout);
        return received.ToArray();
    }
}
