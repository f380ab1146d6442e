using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>
/// What this proxy knows about the health of one endpoint. Others tell it what has happened, and it alone decides what follows: a
/// <see cref="Rank"/>, its pauses, and what to report. Thread-safe and lock-free. Times are timestamps.
/// </summary>
/// <remarks>
/// The evidence is of three kinds, and each is withdrawn by its own kind of success:
/// <list type="bullet">
/// <item>Connections fail. The endpoint is backed off for twice as long each time, until one succeeds.</item>
/// <item>Responses do not come; see <see cref="Responsiveness"/>. Any response ends that.</item>
/// <item>Outlier detection or an active check excludes it. An ejection goes through the states of <see cref="Ejection"/>.</item>
/// </list>
/// </remarks>
internal sealed class EndpointHealth(PeakEwmaOptions options, long frequency, long now)
{
    private const int MaxBackoffSteps = 10;

    /// <summary>A fault is reported once it has lasted this long, so that a restart or a pause is not.</summary>
    private const int LastingSeconds = 5;

    /// <summary>Without calls nothing shows that a fault has ended. This is longer than the longest pause between probes.</summary>
    private const int StaleSeconds = 90;

    private int _connectFailures;
    private long _failingSince = long.MinValue / 2;
    private long _backedOffUntil = now;
    private long _ejectedUntil;
    private volatile Ejection _ejection;
    private volatile Suspicion _hearsay;
    private volatile bool _isRefusing;
    private volatile bool _isUnreachable;
    private volatile bool _failsCheck;

    private enum Ejection
    {
        None,
        Ejected,

        /// <summary>The ejection has ended. It gets one call at a time, and one failure ejects it again.</summary>
        OnProbation,

        /// <summary>Still on probation, but a stream has begun, which must not use up the one call for as long as it lasts.</summary>
        Streaming,
    }

    public Responsiveness Responses { get; } = new(frequency, now);

    public int ConnectFailures => Volatile.Read(ref _connectFailures);

    /// <summary>The first in the latest series of connect failures.</summary>
    public long FailingSince => Volatile.Read(ref _failingSince);

    /// <summary>Whether the last attempt did not reach the app. A connection to its sidecar alone does not clear this.</summary>
    public bool IsRefusing => _isRefusing;

    public bool IsUnreachable => _isUnreachable;

    public bool IsEjected => _ejection == Ejection.Ejected;

    public bool IsOnProbation => _ejection >= Ejection.OnProbation;

    /// <summary>Whether it is ejected or fails its active health check.</summary>
    public bool IsExcluded => IsEjected || _failsCheck;

    /// <summary>Whether it is neither excluded nor busy with its one call on probation.</summary>
    public bool IsEligible => !IsExcluded && (_ejection != Ejection.OnProbation || Responses.Pending == 0);

    /// <summary>Whether the servers have lost contact with it, and the other endpoints can do without it.</summary>
    public bool IsSpare => _hearsay != Suspicion.None;

    /// <summary>When its last ejection ends.</summary>
    public long EjectedUntil => Volatile.Read(ref _ejectedUntil);

    public bool IsBackedOff(long now) => ConnectFailures > 0 && now < Volatile.Read(ref _backedOffUntil);

    /// <summary>How good a choice it is for a call.</summary>
    public Rank RankFor(in Candidates call)
    {
        var eligibility = IsEligible ? Eligibility.Eligible
            : call.Excluded != Eligibility.Never ? call.Excluded
            : call.FollowsConnectFailure && !_failsCheck ? Eligibility.Overruled
            : Eligibility.Never;
        var suspicion = SuspicionAt(call.Now, isRetry: !call.Tried.IsEmpty);
        var risksTheCall = call.IsUnreplayable && _isRefusing && suspicion < Suspicion.FailedBefore;
        return new Rank(eligibility, risksTheCall ? Suspicion.FailedBefore : suspicion);
    }

    public Suspicion SuspicionAt(long now, bool isRetry) =>
        _isUnreachable ? Suspicion.Unreachable
        : IsBackedOff(now) || _hearsay == Suspicion.BackedOff ? Suspicion.BackedOff
        : Responses.IsHung(now) ? Suspicion.Hung
        : isRetry && ConnectFailures > 0 ? Suspicion.FailedBefore
        : _hearsay == Suspicion.None && Responses.IsOverdue(now) ? Suspicion.Slow
        : _hearsay;

    /// <summary>Unlike the rank, this does not improve for each probe.</summary>
    /// <returns>One of <see cref="AvoidanceReason"/>; null unless it has a lasting fault.</returns>
    public string? ReasonToAvoid(long now)
    {
        var lasting = now - (LastingSeconds * frequency);
        var isInUse = now - Responses.LastRequest < StaleSeconds * frequency;
        return _failsCheck ? AvoidanceReason.Unhealthy
            : IsEjected ? AvoidanceReason.Ejected
            : _isUnreachable ? AvoidanceReason.Unreachable
            : isInUse && _isRefusing && ConnectFailures > 0 && FailingSince < lasting ? AvoidanceReason.Refusing
            : isInUse && Responses.IgnoresProbes && Responses.LastResponse < lasting ? AvoidanceReason.Unresponsive
            : null;
    }

    /// <param name="jitter">In [0, 1): spreads the next attempts of many proxies.</param>
    public void OnConnectFailed(long now, double jitter)
    {
        var failures = Interlocked.Increment(ref _connectFailures);
        if (failures == 1)
        {
            Volatile.Write(ref _failingSince, now);
        }

        _isRefusing = true;
        var doubled = options.MinBackoff.TotalSeconds * (1 << Math.Min(failures - 1, MaxBackoffSteps));
        var pause = Math.Min(options.MaxBackoff.TotalSeconds, doubled) * frequency;
        Volatile.Write(ref _backedOffUntil, now + (long)(pause * (0.5 + (jitter / 2))));
    }

    /// <summary>A connection has reached its sidecar.</summary>
    public void OnConnected() => Volatile.Write(ref _connectFailures, 0);

    public void OnAppReached()
    {
        _isRefusing = false;
        OnConnected();
    }

    public void OnResponse(long now)
    {
        if (_isRefusing)
        {
            OnAppReached();
        }

        Responses.OnResponse(now);
    }

    /// <summary>It responds to neither pings nor connection attempts.</summary>
    /// <returns>Whether that is news.</returns>
    public bool OnUnreachable() => !Interlocked.Exchange(ref _isUnreachable, true);

    /// <summary>Something has arrived from it. The calls that timed out while it was unreachable say nothing about its app.</summary>
    /// <returns>Whether it was unreachable.</returns>
    public bool OnHeard(long now)
    {
        if (!_isUnreachable)
        {
            return false;
        }

        OnResponse(now);
        _isUnreachable = false;
        return true;
    }

    /// <summary>The servers have lost contact with it, or still lack it.</summary>
    /// <param name="connects">Whether this proxy's last connection to it succeeded; null if there was none since.</param>
    /// <param name="isNeeded">Whether too few other endpoints are left for the load.</param>
    public void OnSilent(bool? connects, bool isNeeded) => _hearsay = connects switch
    {
        true when isNeeded => Suspicion.None,
        false => Suspicion.BackedOff,
        _ => Suspicion.Silent,
    };

    public void OnSilenceEnded() => _hearsay = Suspicion.None;

    public void OnEjected(long until)
    {
        Volatile.Write(ref _ejectedUntil, until);
        _ejection = Ejection.Ejected;
    }

    public void OnEjectionEnded() => Move(Ejection.Ejected, Ejection.OnProbation);

    public void OnStreamBegan() => Move(Ejection.OnProbation, Ejection.Streaming);

    /// <summary>A call has succeeded, as outlier detection sees it.</summary>
    public void OnSuccess()
    {
        Move(Ejection.OnProbation, Ejection.None);
        Move(Ejection.Streaming, Ejection.None);
    }

    public void OnCheckFailed() => _failsCheck = true;

    /// <summary>A check that passes again also ends an ejection.</summary>
    public void OnCheckPassed()
    {
        _failsCheck = false;
        Move(Ejection.Ejected, Ejection.None);
    }

    public void OnCheckRemoved() => _failsCheck = false;

    /// <summary>Writes only for a change, so that successes do not invalidate other cores' cache lines.</summary>
    private void Move(Ejection from, Ejection to)
    {
        if (_ejection == from)
        {
            Interlocked.CompareExchange(ref _ejection, to, from);
        }
    }
}
