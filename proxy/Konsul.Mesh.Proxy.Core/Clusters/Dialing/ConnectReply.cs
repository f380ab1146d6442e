using Konsul.Mesh.Transport.Mux;

namespace Konsul.Mesh.Proxy.Core.Clusters.Dialing;

/// <summary>
/// The byte with which a peer says whether it has reached its app (docs/internals/kmux.md). The caller sends nothing before it, so a
/// failed connection can go to another endpoint.
/// </summary>
internal static class ConnectReply
{
    public const byte Connected = 0;
    public const byte Failed = 1;

    /// <summary>Another reply follows, within the peer's own timeouts.</summary>
    public const byte Pending = 2;

    private static readonly byte[] Replies = [Connected, Failed, Pending];

    /// <param name="caller">Null if it expects no reply.</param>
    /// <param name="reply">One of the constants.</param>
    public static ValueTask SendAsync(Stream? caller, byte reply) => caller?.WriteAsync(Replies.AsMemory(reply, 1)) ?? default;

    /// <summary>
    /// Waits for the reply, if the peer sends any. An intention or a rate limit closes the stream without one, which is no failure of the
    /// endpoint: the next read finds it closed.
    /// </summary>
    /// <returns>Whether the peer confirmed that it has reached its app.</returns>
    /// <exception cref="DialException">The app was not reached.</exception>
    public static async ValueTask<bool> ReceiveAsync(Stream stream, TimeProvider transportTime, CancellationToken cancellation = default)
    {
        if (((stream as MuxStream)?.Transport ?? stream) is not PeerStream { Replies: true } peer)
        {
            return false;
        }

        using var timeout = new CancellationTokenSource(peer.Target.ConnectTimeout, transportTime);
        using var registration = cancellation.UnsafeRegister(static t => ((CancellationTokenSource)t!).Cancel(), timeout);
        byte[] reply = [Pending];
        try
        {
            for (var limit = timeout.Token; reply[0] == Pending; limit = cancellation)
            {
                if (await stream.ReadAsync(reply, limit) == 0)
                {
                    return false;
                }

                peer.HasReplied = true;
            }
        }
        catch (IOException e) when (!peer.HasReplied && e is not MuxException { Code: MuxCode.Refused })
        {
            // A peer denies a new connection by resetting it.
            return false;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            throw new DialException($"{peer.Target}: {(timeout.IsCancellationRequested ? "connect timeout." : e.Message)}", e);
        }

        if (reply[0] != Connected)
        {
            throw new DialException($"{peer.Target}: the peer cannot connect to its app.");
        }

        return true;
    }
}
