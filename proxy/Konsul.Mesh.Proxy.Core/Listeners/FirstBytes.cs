using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>Learns what it can from the first bytes of a connection that is not served yet, without giving it a buffer.</summary>
internal static class FirstBytes
{
    /// <summary>Also true once the client has closed or broken the connection.</summary>
    public static bool HaveArrived(SocketStream client) => Peek(client, [0]) >= 0;

    /// <returns>False if the client has stayed silent for the whole timeout.</returns>
    /// <exception cref="IOException">The connection has broken.</exception>
    public static async Task<bool> WaitAsync(SocketStream client, TimeSpan timeout, TimeProvider time)
    {
        using var limit = new CancellationTokenSource(timeout, time);
        try
        {
            _ = await client.ReadAsync(Memory<byte>.Empty, limit.Token);
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>Finds a connection's flow, and notes on the connection whether it is silent or awaits a reply.</summary>
    public static FlowKey Classify(GatedConnection connection, ListenerModel model)
    {
        Span<byte> received = stackalloc byte[BlockPool.SmallBlock];
        var count = Peek(connection.Client, received);
        var key = connection.Handler.FlowOf(model, connection.Client, received[..Math.Max(0, count)]);

        // An upload has filled its socket by now, and TCP has no requests.
        var isShort = count is > 0 and < BlockPool.SmallBlock;
        connection.IsSilent = count < 0;
        var isHandshake = model.AcceptsPeers || model.TerminatesTls;
        connection.AwaitsReply = isHandshake ? count > 0 : isShort && key.Route is not null && received.StartsWith("GET "u8);
        if (isShort)
        {
            connection.Client.ReadAhead(count);
        }

        return key;
    }

    /// <returns>As <see cref="SocketStream.Peek"/>; 0 if the connection is broken.</returns>
    private static int Peek(SocketStream client, Span<byte> buffer)
    {
        try
        {
            return client.Peek(buffer);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            return 0;
        }
    }
}
