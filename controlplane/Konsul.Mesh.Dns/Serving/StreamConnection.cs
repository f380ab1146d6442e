using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Dns.Serving;

/// <summary>
/// A TCP connection with length-prefixed, pipelined messages (RFC 7766). Recursive responses may be out of order, and reading pauses while
/// <see cref="MaxPending"/> are pending.
/// </summary>
internal sealed class StreamConnection(Socket socket, DnsHandler handler, TimeSpan idle, TimeProvider time) : IAsyncDisposable
{
    private const int MaxPending = 16;
    private const int LengthBytes = 2;
    private readonly NetworkStream _stream = new(socket, ownsSocket: true);
    private readonly SemaphoreSlim _waiting = new(MaxPending);
    private readonly SemaphoreSlim _writing = new(1);

    public async Task RunAsync(CancellationToken stop)
    {
        socket.NoDelay = true;
        using var idling = new Deadline(idle, time, stop);
        var writer = handler.NewWriter();
        var source = DualStack.Unmap((socket.RemoteEndPoint as IPEndPoint)?.Address);
        try
        {
            while (await ReadAsync(idling.Token) is { } packet)
            {
                idling.CancelAfter(idle);
                await AnswerAsync(packet, writer, source, idling.Token);
                idling.CancelAfter(idle);
            }
        }
        finally
        {
            // Wait for pending recursive queries, which still write to this stream.
            for (var i = 0; i < MaxPending; i++)
                await _waiting.WaitAsync(CancellationToken.None);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stream.DisposeAsync();
        _waiting.Dispose();
        _writing.Dispose();
    }

    /// <returns>Null at the end.</returns>
    private async Task<byte[]?> ReadAsync(CancellationToken cancellation)
    {
        var length = new byte[LengthBytes];
        if (await _stream.ReadAtLeastAsync(length, LengthBytes, throwOnEndOfStream: false, cancellation) < LengthBytes)
            return null;

        // Do not trust the length prefix: allocate the full size only after the first chunk arrives.
        var expected = BinaryPrimitives.ReadUInt16BigEndian(length);
        const int usual = 2048;
        var packet = new byte[Math.Min(expected, (ushort)usual)];
        await _stream.ReadExactlyAsync(packet, cancellation);
        if (packet.Length == expected)
            return packet;
        Array.Resize(ref packet, expected);
        await _stream.ReadExactlyAsync(packet.AsMemory(usual), cancellation);
        return packet;
    }

    private async Task AnswerAsync(byte[] packet, Answers.ResponseWriter writer, IPAddress? source, CancellationToken cancellation)
    {
        var output = ArrayPool<byte>.Shared.Rent(LengthBytes + ushort.MaxValue);
        try
        {
            var length = handler.Handle(packet, udp: false, writer, output.AsSpan(LengthBytes));
            if (length > 0)
            {
                await SendAsync(output, length, cancellation);
            }
            else if (length == DnsHandler.NeedsUpstream)
            {
                await _waiting.WaitAsync(cancellation);
                _ = ResolveAsync(packet, source, cancellation);
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(output);
        }
    }

    private async Task ResolveAsync(byte[] packet, IPAddress? source, CancellationToken cancellation)
    {
        var output = ArrayPool<byte>.Shared.Rent(LengthBytes + ushort.MaxValue);
        try
        {
            var length = await handler.ResolveAsync(packet, udp: false, source, output.AsMemory(LengthBytes));
            await SendAsync(output, length, cancellation);
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException or ObjectDisposedException)
        {
            // The client disconnected.
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(output);
            _waiting.Release();
        }
    }

    private async Task SendAsync(byte[] output, int length, CancellationToken cancellation)
    {
        BinaryPrimitives.WriteUInt16BigEndian(output, (ushort)length);
        await _writing.WaitAsync(cancellation);
        try
        {
            await _stream.WriteAsync(output.AsMemory(0, LengthBytes + length), cancellation);
        }
        finally
        {
            _writing.Release();
        }
    }
}
