using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>The load balancing statistics of one endpoint. Thread-safe and lock-free.</summary>
internal sealed class EndpointLoad
{
    /// <summary>The multiple of the usual latency after which a response is overdue.</summary>
    private const double Overdue = 4;

    /// <summary>Abandoned requests in a row that make it <see cref="Suspicion.Hung"/>.</summary>
    private const int HungAt = 3;

    private const int MaxProbeBackoffSteps = 3;
    private readonly long _leastSilence;

    /// <summary>The initial backoff before probing an unresponsive endpoint; quadruples after each probe.</summary>
    private readonly long _firstPause;
    private readonly PeakEwma _ewma;
    private readonly double _noiseFloor;
    private readonly long _minBackoff;
    private readonly long _maxBackoff;
    private TypicalLatency _typical;
    private ErrorRate _errors;
    private ErrorRate _retriableFailures;
    private int _pending;
    private int _connectFailures;
    private int _exclusion;
    private long _notBefore;
    private long _failingSince = long.MinValue / 2;
    private long _busySince;
    private long _pausesSince;
    private long _lastResponse;
    private int _tries;
    private int _abandoned;
    private volatile bool _isUnreachable;
    private volatile bool _isRefusing;

    /// <summary>Whether a caller canceled while responses were overdue.</summary>
    private volatile bool _isDoubtful;

    public EndpointLoad(PeakEwmaOptions options, long frequency, long now, int weight)
    {
        _ewma = new PeakEwma(options, frequency, now);
        _noiseFloor = options.NoiseFloor.TotalSeconds * frequency;
        _minBackoff = (long)(options.MinBackoff.TotalSeconds * frequency);
        _maxBackoff = (long)(options.MaxBackoff.TotalSeconds * frequency);
        _leastSilence = frequency / 10;
        _firstPause = frequency;
        _notBefore = _lastResponse = now;
        Weight = Math.Max(1, weight);
    }

    /// <summary>How long requests may be pending without any response before the endpoint counts as unresponsive.</summary>
    public TimeSpan ResponseDeadline => TimeSpan.FromSeconds(Longest / _firstPause);

    /// <summary>The latency estimate without decay.</summary>
    private double Usual => Math.Max(_ewma.Last, _noiseFloor);

    /// <summary><see cref="ResponseDeadline"/> in timestamp units.</summary>
    private double Longest => Math.Max(Usual * Overdue, _leastSilence);

    public int Weight { get; set; }

    /// <summary>A hash of the endpoint's name, for hashing policies.</summary>
    public ulong Key { get; init; }

    /// <summary>When slow start began, on joining or rejoining an active cluster; 0 when it is not in slow start.</summary>
    public long Since { get; set; }

    /// <summary>The stride scheduling counter: each pick adds 1/weight. The lower value wins a tie.</summary>
    public double Pass { get; set; }

    public int Pending => Volatile.Read(ref _pending);

    /// <summary>The fraction of recent calls that ended in an error of any kind, from 0 to 1.</summary>
    public double ErrorRate => _errors.Value;

    /// <summary>The fraction of recent attempts that failed in a way that a retry could mend, from 0 to 1.</summary>
    public double RetriableFailureRate => _retriableFailures.Value;

    public int ConnectFailures => Volatile.Read(ref _connectFailures);

    public ExclusionReason Exclusion => (ExclusionReason)Volatile.Read(ref _exclusion);

    /// <summary>When a request last began or was abandoned.</summary>
    public long LastRequest => Volatile.Read(ref _pausesSince);

    public long LastResponse => Volatile.Read(ref _lastResponse);

    /// <summary>A lower bound on its suspicion level, regardless of call outcomes.</summary>
    public Suspicion MinSuspicion { get; set; }

    public bool IsUnreachable
    {
        get => _isUnreachable;
        set => _isUnreachable = value;
    }

    /// <summary>Whether the last attempt did not reach the app. A connection to its sidecar alone does not clear this.</summary>
    public bool IsRefusing => _isRefusing;

    /// <summary>The latency estimate in timestamp units, for display.</summary>
    public double Estimate(long now) => _ewma.Read(now);

    public bool IsBackedOff(long now) => Volatile.Read(ref _connectFailures) > 0 && now < Volatile.Read(ref _notBefore);

    /// <summary>Whether the endpoint is eligible for requests.</summary>
    /// <param name="panic">Whether panic mode overrides exclusions.</param>
    public bool IsEligible(bool panic)
    {
        var absence = Exclusion;
        return absence == ExclusionReason.None || panic || (absence == ExclusionReason.OnProbation && Pending == 0);
    }

    public Suspicion SuspicionAt(long now, bool isRetry) =>
        _isUnreachable ? Suspicion.Unreachable
        : IsBackedOff(now) || MinSuspicion == Suspicion.BackedOff ? Suspicion.BackedOff
        : Volatile.Read(ref _abandoned) >= HungAt && now - LastResponse > _firstPause && IsPausing(now) ? Suspicion.Hung
        : isRetry && ConnectFailures > 0 ? Suspicion.FailedBefore
        : MinSuspicion == Suspicion.None && Hangs(now) ? Suspicion.Slow
        : MinSuspicion;

    /// <summary>The slow start factor, from 0.1 to 1.</summary>
    public double SlowStartFactor(long now, double slowStart) => Since == 0 ? 1 : Math.Clamp((now - Since) / slowStart, 0.1, 1);

    public void Add(ExclusionReason reason) => Interlocked.Or(ref _exclusion, (int)reason);

    public void Remove(ExclusionReason reason) => Interlocked.And(ref _exclusion, ~(int)reason);

    /// <summary>
    /// The latency estimate for picks, in timestamp units. An idle endpoint with too few samples reports 0, so it warms up one request at a
    /// time instead of waiting for the default estimate or a cold sample to decay. There is no decay while requests are pending, or a hung
    /// endpoint would soon look fastest. When responses are overdue, the estimate is the time without a response. Long polls look the same,
    /// so the usual estimate is periodically restored to let a probe through.
    /// </summary>
    public double Latency(long now)
    {
        if (Volatile.Read(ref _pending) == 0)
        {
            return _ewma.IsWarm ? Math.Max(_ewma.Read(now), _noiseFloor) : 0;
        }

        if (!IsSilent(now))
        {
            return Math.Clamp(Silence(now), Usual, Usual * Overdue);
        }

        return IsPausing(now) ? Math.Max(Silence(now), _firstPause) : Usual;
    }

    /// <summary>Whether its responses are consistently slower than the other's. That fades while it is idle, to allow a retest.</summary>
    public bool IsSlowerThan(EndpointLoad other, long now) =>
        _ewma.IsWarm && _typical.IsAbove(other._typical, age: Pending == 0 ? _ewma.Age(now) : 0);

    /// <summary>
    /// Whether the endpoint appears hung and no probe is due. It then loses regardless of load: after a pause of this proxy, the others may
    /// have hundreds of active requests while it has none.
    /// </summary>
    public bool Hangs(long now) => (_isDoubtful || (Pending > 0 && Silence(now) > Math.Max(Longest, _firstPause))) && IsPausing(now);

    /// <returns>Whether this request probes an unresponsive endpoint.</returns>
    public bool Begin(long now)
    {
        var isFirst = Interlocked.Increment(ref _pending) == 1;
        if (isFirst)
        {
            Volatile.Write(ref _busySince, now);
        }

        var isTry = false;
        if (_isDoubtful || (!isFirst && IsSilent(now)))
        {
            isTry = !IsPausing(now);
            Volatile.Write(ref _tries, Math.Min(_tries + (isTry ? 1 : 0), MaxProbeBackoffSteps));
        }

        Volatile.Write(ref _pausesSince, now);
        Pass += 1.0 / Weight;
        return isTry;
    }

    public void End() => Interlocked.Decrement(ref _pending);

    /// <param name="latency">In timestamp units.</param>
    public void RecordResponse(long latency, long now)
    {
        RecordResponse(now);
        _ewma.Observe(latency, now);
        _typical.Observe(Math.Max(latency, Math.Max(_noiseFloor, 1)));
    }

    /// <summary>An error may have skipped the work, so its latency can raise the estimates, but cannot lower them.</summary>
    /// <param name="latency">In timestamp units.</param>
    public void RecordResponse(long latency, bool isError, long now)
    {
        if (isError && latency <= _ewma.Last)
        {
            RecordResponse(now);
        }
        else
        {
            RecordResponse(latency, now);
        }
    }

    /// <summary>For a response whose latency says nothing about the endpoint.</summary>
    public void RecordResponse(long now)
    {
        if (_isRefusing)
        {
            AppReached();
        }

        if (_isDoubtful || Volatile.Read(ref _tries) != 0)
        {
            _isDoubtful = false;
            Volatile.Write(ref _tries, 0);
            Volatile.Write(ref _abandoned, 0);
        }

        Volatile.Write(ref _lastResponse, now);
    }

    /// <summary>
    /// Records a request canceled before its response. This matters only if responses are overdue: an unresponsive endpoint must not look
    /// idle and fast once its callers have canceled.
    /// </summary>
    public void RecordCancellation(long now)
    {
        if (IsSilent(now))
        {
            Interlocked.Increment(ref _abandoned);
            _isDoubtful = true;
            Volatile.Write(ref _pausesSince, now);
        }
    }

    public void RecordOutcome(bool isError) => _errors.Observe(isError);

    public void RecordAttempt(bool isRetriableFailure) => _retriableFailures.Observe(isRetriableFailure);

    public void AppReached()
    {
        _isRefusing = false;
        ConnectSucceeded();
    }

    /// <summary>The timestamp of the first in the latest series of connect failures.</summary>
    public long FailingSince => Volatile.Read(ref _failingSince);

    public void ConnectSucceeded() => Volatile.Write(ref _connectFailures, 0);

    /// <param name="jitter">In [0, 1): spreads the next attempts of many proxies.</param>
    public void ConnectFailed(long now, double jitter)
    {
        var failures = Interlocked.Increment(ref _connectFailures);
        if (failures == 1)
        {
            Volatile.Write(ref _failingSince, now);
        }

        _isRefusing = true;
        var pause = Math.Min(_maxBackoff, _minBackoff << Math.Min(failures - 1, 10));
        Volatile.Write(ref _notBefore, now + (long)(pause * (0.5 + (jitter / 2))));
    }

    /// <summary>How long requests have been pending without any response.</summary>
    private long Silence(long now) => now - Math.Max(Volatile.Read(ref _busySince), LastResponse);

    private bool IsSilent(long now) => Silence(now) > Longest;

    /// <summary>Whether the probe backoff is still running.</summary>
    private bool IsPausing(long now) => now - Volatile.Read(ref _pausesSince) < _firstPause << (2 * Volatile.Read(ref _tries));
}
