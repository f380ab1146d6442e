using Konsul.Mesh.Http.Frames;

namespace Konsul.Mesh.Http.Http2;

/// <summary>
/// One timer per connection, on its event loop. Traffic only records timestamps. The timer fires once a second while the connection is
/// busy, and otherwise at the next deadline.
/// </summary>
public abstract partial class Http2Connection
{
    private static readonly TimeSpan MinCheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxCheckInterval = TimeSpan.FromHours(1);

    /// <summary>A connection that has received nothing for this long holds no receive buffer.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(1);

    /// <summary>How long the peer has to read the last frames of a graceful close.</summary>
    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(30);

    /// <summary>How long it has to read the GOAWAY for an error.</summary>
    private static readonly TimeSpan ErrorFlushTimeout = TimeSpan.FromSeconds(1);
    private ITimer? _timer;
    private long _finishedAt;
    private TimeSpan _nextCheck;
    private bool _isCheckedSoon;
    private bool _isBusy;

    /// <summary>Timestamp at which the last stream closed.</summary>
    private long _usedAt;

    private protected long CreatedAt { get; }

    /// <summary>Timestamp of the last read.</summary>
    private protected long HeardAt { get; private set; }

    /// <summary>Under the lock. Tests this end's deadlines with <see cref="HasExpired"/>.</summary>
    /// <exception cref="Http2Exception">The connection ends with a GOAWAY.</exception>
    private protected abstract void CheckTimeouts(long now);

    /// <summary>Tests a deadline, and has the timer fire again when it is due.</summary>
    private protected bool HasExpired(long since, TimeSpan timeout, long now)
    {
        if (timeout < TimeSpan.Zero)
        {
            return false;
        }

        var left = timeout - Time.GetElapsedTime(Math.Min(since, now), now);
        _nextCheck = left < _nextCheck ? left : _nextCheck;
        return left <= TimeSpan.Zero;
    }

    private protected void LeaveIfIdle(TimeSpan timeout, long now)
    {
        var isInUse = Streams.Count > 0 || !HasSettings || _block is not null;
        IsLeaving |= HasExpired(isInUse ? now : _usedAt, timeout, now) && !isInUse;
    }

    /// <summary>For a new deadline, which may be earlier than the one the timer is set for.</summary>
    private protected void CheckSoon()
    {
        if (!_isCheckedSoon && !_isClosed)
        {
            _isCheckedSoon = true;
            _timer ??= (_loop?.Time ?? Time).CreateTimer(
                static c => ((Http2Connection)c!).OnTimer(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            _timer.Change(MinCheckInterval, Timeout.InfiniteTimeSpan);
        }
    }

    /// <returns>Whether the connection is busy.</returns>
    private bool MarkHeard(long now)
    {
        if (!_isBusy && Time.GetElapsedTime(HeardAt, now) < Silence)
        {
            _isBusy = true;
            CheckSoon();
        }

        HeardAt = now;
        return _isBusy;
    }

    private void OnTimer()
    {
        var mustClose = false;
        bool fellSilent;
        DeferredWork after;
        lock (Sync)
        {
            if (_isClosed)
            {
                return;
            }

            var now = Time.GetTimestamp();
            _nextCheck = MaxCheckInterval;
            fellSilent = _isBusy && HasExpired(HeardAt, Silence, now);
            _isBusy &= !fellSilent;
            try
            {
                if (_isFinished)
                {
                    var flushTimeout = Error is null ? FlushTimeout : ErrorFlushTimeout;
                    mustClose = HasExpired(_finishedAt, flushTimeout, now);
                }
                else
                {
                    CheckTimeouts(now);
                }
            }
            catch (Http2Exception e)
            {
                FailConnection(e);
                _nextCheck = ErrorFlushTimeout;
            }

            _isCheckedSoon = _nextCheck <= MinCheckInterval;
            _timer!.Change(_isCheckedSoon ? MinCheckInterval : _nextCheck, Timeout.InfiniteTimeSpan);
            after = Settle();
        }

        RunDeferred(after);
        if (mustClose)
        {
            Close(unprocessed: false);
        }
        else if (fellSilent && !IsPublic)
        {
            _readInterruption.Cancel();
        }
    }
}
