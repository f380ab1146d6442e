using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>
/// Recognizes common HTTP by its first bytes, which stay in the socket for the next reader. <see cref="HttpSniffer"/> decides the rest.
/// </summary>
internal static class ProtocolDetector
{
    private const int MaxPeek = 24;
    private static readonly TimeSpan FirstRecheck = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LastRecheck = TimeSpan.FromMilliseconds(640);

    /// <summary>Excludes CONNECT, whose tunnel is relayed as TCP.</summary>
    private static readonly byte[][] Methods =
    [
        "GET "u8.ToArray(), "POST "u8.ToArray(), "PUT "u8.ToArray(), "HEAD "u8.ToArray(), "DELETE "u8.ToArray(), "OPTIONS "u8.ToArray(),
        "PATCH "u8.ToArray(), "TRACE "u8.ToArray(), "PROPFIND "u8.ToArray(), "PROPPATCH "u8.ToArray(),
        "MKCOL "u8.ToArray(), "COPY "u8.ToArray(), "MOVE "u8.ToArray(), "LOCK "u8.ToArray(), "UNLOCK "u8.ToArray(), "REPORT "u8.ToArray(),
    ];

    private static readonly byte[] Http2Preface = "PRI * HTTP/2.0\r\n"u8.ToArray();

    /// <param name="silence">How long to wait for enough bytes.</param>
    /// <returns><see cref="DetectedProtocol.Unknown"/> for other bytes, for silence and for a client that ended.</returns>
    public static ValueTask<DetectedProtocol> DetectAsync(SocketStream client, TimeSpan silence, TimeProvider time) =>
        Classify(client) is { } found ? new(found) : WaitAsync(client, silence, time);

    private static async ValueTask<DetectedProtocol> WaitAsync(SocketStream client, TimeSpan silence, TimeProvider time)
    {
        using var limit = new CancellationTokenSource(silence, time);
        try
        {
            for (var pause = FirstRecheck; ; pause = pause < LastRecheck ? pause * 2 : pause)
            {
                _ = await client.ReadAsync(Memory<byte>.Empty, limit.Token);
                if (Classify(client) is { } found)
                {
                    return found;
                }

                // A partial method keeps the socket readable, so poll for the rest. Back off, so that stalled clients cannot keep the proxy
                // busy.
                await Task.Delay(pause, time, limit.Token);
            }
        }
        catch (OperationCanceledException)
        {
            return DetectedProtocol.Unknown;
        }
    }

    /// <returns>Null while the bytes may still become HTTP.</returns>
    internal static DetectedProtocol? Classify(ReadOnlySpan<byte> seen)
    {
        if (Http2Preface.AsSpan().StartsWith(seen) || seen.StartsWith(Http2Preface))
        {
            return seen.Length >= Http2Preface.Length ? DetectedProtocol.Http2 : null;
        }

        foreach (var method in Methods)
        {
            if (method.AsSpan().StartsWith(seen))
            {
                return null;
            }

            // A target begins with '/', '*' or a scheme; "GET key" is a command of some other protocol.
            if (seen.StartsWith(method))
            {
                var target = seen[method.Length..];
                return target[0] == '/' || target.StartsWith("* HTTP/"u8) || target.StartsWith("http://"u8)
                    ? DetectedProtocol.Http1
                    : DetectedProtocol.Unknown;
            }
        }

        return DetectedProtocol.Unknown;
    }

    private static DetectedProtocol? Classify(SocketStream client)
    {
        Span<byte> bytes = stackalloc byte[MaxPeek];
        var count = client.Peek(bytes);
        return count < 0 ? null : count == 0 ? DetectedProtocol.Unknown : Classify(bytes[..count]);
    }
}
