using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Transport.Mux;

/// <summary>Decides when a silent link gets a PING, and when its peer counts as lost. The link's lock guards all but the silence.</summary>
/// <remarks>
/// A PING goes out after <see cref="MuxOptions.PingAfter"/> of silence, and the next check expects the reply. An end that runs inside an
/// app reads and writes on that app's thread pool. When the pool is starved, the checks go on although the PING is not written, or the
/// reply is not read. Such an end therefore asks the kernel whose turn it is before it blames the peer.
/// </remarks>
internal sealed class Keepalive(MuxOptions options, SocketStream? socket)
{
    public static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);

    private readonly TimeProvider _time = options.TransportTime;
    private long _silentSince = options.TransportTime.GetTimestamp();
    private long _pingQueuedAt;
    private long _pingSentAt;
    private bool _isPingQueued;

    public enum Verdict
    {
        Wait,
        Ping,
        Close,
    }

    /// <param name="now">A timestamp of the transport clock.</param>
    public void RecordHeard(long now) => Volatile.Write(ref _silentSince, now);

    /// <summary>Called when the link's queued frames are taken for a write.</summary>
    public void RecordFlush()
    {
        if (_isPingQueued)
        {
            _isPingQueued = false;
            _pingSentAt = _time.GetTimestamp();
        }
    }

    public Verdict Check(bool isFlushing, bool peerMayPause)
    {
        var silentSince = Volatile.Read(ref _silentSince);
        var now = _time.GetTimestamp();
        var silence = _time.GetElapsedTime(silentSince, now);
        if (silence < options.PingAfter)
        {
            return Verdict.Wait;
        }

        var isPingUnanswered = _pingQueuedAt > silentSince;
        if (isPingUnanswered)
        {
            if (IsOwnDelay(isFlushing, silence, now))
            {
                return Verdict.Wait;
            }

            if (!IsOnlyPaused(peerMayPause))
            {
                return Verdict.Close;
            }
        }

        _pingQueuedAt = now;
        _isPingQueued = true;
        return Verdict.Ping;
    }

    /// <summary>Whether this end's app has kept the PING from leaving in time, or has yet to read what the peer sent.</summary>
    private bool IsOwnDelay(bool isFlushing, TimeSpan silence, long now)
    {
        if (!options.MayPause || socket is null)
        {
            return false;
        }

        // A flush that waits for the peer, and not for a thread, has data in the kernel.
        var isWriteStalled = isFlushing && TcpInfo.Of(socket).Backlog == 0;
        var wasSentLate = _time.GetElapsedTime(_pingSentAt, now) < CheckInterval / 2;
        return isWriteStalled || wasSentLate || PeerLiveness.HasUnreadDataWithin(socket, silence);
    }

    /// <summary>Whether a PING is unanswered only because one end has stopped together with its app.</summary>
    private bool IsOnlyPaused(bool peerMayPause)
    {
        if (socket is null)
        {
            return false;
        }

        return (peerMayPause && PeerLiveness.IsHostAlive(socket, _time, _pingQueuedAt))
            || (options.MayPause && PeerLiveness.HasSentWithin(socket, options.PingAfter));
    }
}
