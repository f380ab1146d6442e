namespace Konsul.Mesh.Transport.Sockets;

/// <summary>
/// The wait between sending FIN and closing a socket. Input that reaches a closed socket, such as an HTTP/2 window update, causes a reset
/// that discards whatever the peer has not received yet (RFC 9112 section 9.6).
/// </summary>
public static class LingeringClose
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    /// <summary>Waits for the end of the input, but for only a second once the peer has acknowledged everything.</summary>
    /// <param name="socket">Null to disregard unsent data.</param>
    public static async Task WaitAsync(Task inputEnded, SocketStream? socket, TimeProvider time)
    {
        var (started, isSending) = (time.GetTimestamp(), true);
        while (isSending && !inputEnded.IsCompleted && time.GetElapsedTime(started) < Limit)
        {
            // The FIN counts as one.
            isSending = socket is not null && TcpInfo.Of(socket).Backlog > 1;
            await inputEnded.WaitAsync(Interval, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
