using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Konsul.Mesh.Dns.Wire;

namespace Konsul.Mesh.Dns.Recursion;

/// <summary>Sends one query over UDP with a fresh source port and a random ID, and retries over TCP if the response is truncated.</summary>
internal static class UpstreamClient
{
    /// <summary>Avoids IP fragmentation.</summary>
    private const ushort UdpSize = 1232;

    /// <param name="question">Name in lower case, type, class.</param>
    /// <exception cref="SocketException">The server cannot be reached.</exception>
    /// <exception cref="IOException">It closed the connection early, or sent no answer to the question.</exception>
    /// <exception cref="OperationCanceledException">It did not answer in time.</exception>
    public static async Task<UpstreamReply> QueryAsync(IPEndPoint server, byte[] question, CancellationToken cancellation)
    {
        var id = (ushort)RandomNumberGenerator.GetInt32(ushort.MaxValue + 1);
        var query = Query(id, question);
        var reply = await QueryUdpAsync(server, query, id, question, cancellation);
        return reply.Truncated ? await QueryTcpAsync(server, query, id, question, cancellation) : reply;
    }

    /// <summary>Builds a length-prefixed query message.</summary>
    public static byte[] Query(ushort id, byte[] question)
    {
        var query = new byte[2 + HeaderFlags.HeaderLength + question.Length + 11];
        var message = query.AsSpan(2);
        BinaryPrimitives.WriteUInt16BigEndian(query, (ushort)message.Length);
        BinaryPrimitives.WriteUInt16BigEndian(message, id);
        BinaryPrimitives.WriteUInt16BigEndian(message[2..], HeaderFlags.RecursionDesired);
        message[5] = 1;
        message[11] = 1;
        question.CopyTo(message[HeaderFlags.HeaderLength..]);
        var opt = message[(HeaderFlags.HeaderLength + question.Length)..];
        BinaryPrimitives.WriteUInt16BigEndian(opt[1..], (ushort)RecordType.Opt);
        BinaryPrimitives.WriteUInt16BigEndian(opt[3..], UdpSize);
        return query;
    }

    private static async Task<UpstreamReply> QueryUdpAsync(
        IPEndPoint server, byte[] query, ushort id, byte[] question, CancellationToken cancellation)
    {
        using var socket = new Socket(server.AddressFamily, SocketType.Dgram, ProtocolType.Udp);

        // Connect, so that the kernel drops datagrams from other sources.
        await socket.ConnectAsync(server, cancellation);
        await socket.SendAsync(query.AsMemory(2), cancellation);
        var buffer = ArrayPool<byte>.Shared.Rent(ushort.MaxValue);
        try
        {
            while (true)
            {
                var length = await socket.ReceiveAsync(buffer, cancellation);
                if (UpstreamReply.Read(buffer.AsSpan(0, length), id, question) is { } reply)
                    return reply;
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private static async Task<UpstreamReply> QueryTcpAsync(
        IPEndPoint server, byte[] query, ushort id, byte[] question, CancellationToken cancellation)
    {
        using var socket = new Socket(server.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(server, cancellation);
        using var stream = new NetworkStream(socket);
        await stream.WriteAsync(query, cancellation);
        var buffer = ArrayPool<byte>.Shared.Rent(ushort.MaxValue);
        try
        {
            await stream.ReadExactlyAsync(buffer.AsMemory(0, 2), cancellation);
            var length = BinaryPrimitives.ReadUInt16BigEndian(buffer);
            await stream.ReadExactlyAsync(buffer.AsMemory(0, length), cancellation);
            return UpstreamReply.Read(buffer.AsSpan(0, length), id, question) ?? throw new IOException(
                "The DNS response does not match the query.");
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }
}
