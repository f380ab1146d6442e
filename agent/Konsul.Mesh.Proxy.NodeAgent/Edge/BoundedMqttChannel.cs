using System.Buffers;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using MQTTnet.Channel;

namespace Konsul.Mesh.Proxy.NodeAgent.Edge;

/// <summary>
/// Bounds what a broker's messages take of the agent's memory. MQTTnet reads packets of any size into a queue without a limit, and
/// MQTT 3.1.1 cannot tell the broker to hold back messages of QoS 0 or large ones.
/// </summary>
/// <param name="backlog">A message takes a slot before it is read. Release the slot when its handling starts.</param>
/// <param name="maxPayload">A longer payload is cut short, but stays longer than this.</param>
internal sealed class BoundedMqttChannel(IMqttChannel inner, SemaphoreSlim backlog, int maxPayload) : IMqttChannel
{
    private const int PublishType = 3;

    /// <summary>What precedes a payload at most: the longest topic with its length, and a packet identifier.</summary>
    private const int MaxVariableHeader = 2 + ushort.MaxValue + 2;

    private const int MaxLengthBytes = 4;
    private const int ContinuationBit = 0x80;

    private readonly byte[] _byte = new byte[1];

    /// <summary>The rest of the packet that MQTTnet is reading.</summary>
    private ReadOnlyMemory<byte> _unread;

    public X509Certificate2 ClientCertificate => inner.ClientCertificate;

    public EndPoint RemoteEndPoint => inner.RemoteEndPoint;

    public EndPoint LocalEndPoint => inner.LocalEndPoint;

    public bool IsSecureConnection => inner.IsSecureConnection;

    public Task ConnectAsync(CancellationToken cancellationToken) => inner.ConnectAsync(cancellationToken);

    public Task DisconnectAsync(CancellationToken cancellationToken) => inner.DisconnectAsync(cancellationToken);

    public Task WriteAsync(ReadOnlySequence<byte> buffer, bool isEndOfPacket, CancellationToken cancellationToken) =>
        inner.WriteAsync(buffer, isEndOfPacket, cancellationToken);

    public async Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken)
    {
        try
        {
            _unread = _unread.IsEmpty ? await ReadPacketAsync(cancellationToken) : _unread;
        }
        catch (EndOfStreamException)
        {
            return 0;
        }

        var length = Math.Min(count, _unread.Length);
        _unread[..length].CopyTo(buffer.AsMemory(offset));
        _unread = _unread[length..];
        return length;
    }

    public void Dispose() => inner.Dispose();

    /// <summary>A packet's type and flags, and then its length in groups of seven bits, the lowest first (MQTT 3.1.1, 2.2).</summary>
    private static byte[] FixedHeader(byte typeAndFlags, int length)
    {
        List<byte> header = [typeAndFlags];
        for (; length >= ContinuationBit; length >>= 7)
        {
            header.Add((byte)(length | ContinuationBit));
        }

        return [.. header, (byte)length];
    }

    private async Task<byte[]> ReadPacketAsync(CancellationToken cancellation)
    {
        var typeAndFlags = await ReadByteAsync(cancellation);
        if (typeAndFlags >> 4 == PublishType)
        {
            await backlog.WaitAsync(cancellation);
        }

        var length = await ReadLengthAsync(cancellation);
        var kept = Math.Min(length, MaxVariableHeader + maxPayload + 1);
        var header = FixedHeader(typeAndFlags, kept);
        var packet = new byte[header.Length + kept];
        header.CopyTo(packet, 0);
        await ReadExactlyAsync(packet, header.Length, kept, cancellation);
        await SkipAsync(length - kept, cancellation);
        return packet;
    }

    private async Task<int> ReadLengthAsync(CancellationToken cancellation)
    {
        var length = 0;
        for (var i = 0; i < MaxLengthBytes; i++)
        {
            var group = await ReadByteAsync(cancellation);
            length |= (group & ~ContinuationBit) << (7 * i);
            if (group < ContinuationBit)
            {
                return length;
            }
        }

        throw new IOException("it sent a packet with an invalid length");
    }

    private async Task SkipAsync(int count, CancellationToken cancellation)
    {
        var discarded = new byte[Math.Min(count, 16 * 1024)];
        for (; count > 0; count -= discarded.Length)
        {
            await ReadExactlyAsync(discarded, 0, Math.Min(count, discarded.Length), cancellation);
        }
    }

    private async Task<byte> ReadByteAsync(CancellationToken cancellation)
    {
        await ReadExactlyAsync(_byte, 0, 1, cancellation);
        return _byte[0];
    }

    private async Task ReadExactlyAsync(byte[] buffer, int offset, int count, CancellationToken cancellation)
    {
        for (var end = offset + count; offset < end;)
        {
            var read = await inner.ReadAsync(buffer, offset, end - offset, cancellation);
            offset += read > 0 ? read : throw new EndOfStreamException();
        }
    }
}
