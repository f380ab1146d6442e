using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>What balancing knows of one endpoint. Shared by all threads without a lock.</summary>
internal sealed class EndpointLoad
{
    /// <summary>Times its usual latency that an endpoint may be silent while it owes answers.</summary>
    private const double Overdue = 4;

    /// <summary>Abandoned requests in a row that make it <see cref="Suspicion.Hung"/>.</summary>
    private const int HungAt = 3;

    private const int MostTries = 3;
    private readonly long _leastSilence;

    /// <summary>Before a silent endpoint is tried again; four times as long after each try.</summary>
    private readonly long _firstPause;
    private readonly PeakEwma _ewma;
    private readonly double _noiseFloor;
    private readonly long _minBackoff;
    private readonly long _maxBackoff;
    private int _pending;
    private int _connectFailures;
    private int _exclusion;
    private long _notBefore;
    private long _busySince;
    private long _pausesSince;
    private long _lastResponse;
    private int _tries;
    private int _abandoned;
    private volatile bool _isUnreachable;
    private volatile bool _isRefusing;

    /// <summary>Whether nothing was answered for so long that a caller gave up.</summary>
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

    /// <summary>How long it may be silent while it owes answers.</summary>
    public TimeSpan ResponseDeadline => TimeSpan.FromSeconds(Longest / _firstPause);

    /// <summary>The estimate without fading.</summary>
    private double Usual => Math.Max(_ewma.Last, _noiseFloor);

    /// <summary><see cref="ResponseDeadline"/> in timestamp units.</summary>
    private double Longest => Math.Max(Usual * Overdue, _leastSilence);

    public int Weight { get; set; }

    /// <summary>A hash of the endpoint's name, for hashing policies.</summary>
    public ulong Key { get; init; }

    /// <summary>When it came, or came back, to a cluster that was at work already: since then it grows. 0: it has grown.</summary>
    public long Since { get; set; }

    /// <summary>How much of its share it has had: grows by 1/weight with every pick. Equal costs go to the smaller one.</summary>
    public double Pass { get; set; }

    public int Pending => Volatile.Read(ref _pending);

    public int ConnectFailures => Volatile.Read(ref _connectFailures);

    public ExclusionReason Exclusion => (ExclusionReason)Volatile.Read(ref _exclusion);

    /// <summary>When a request last began or was abandoned.</summary>
    public long LastRequest => Volatile.Read(ref _pausesSince);

    public long LastResponse => Volatile.Read(ref _lastResponse);

    /// <summary>The least that it is suspected of, whatever its calls show.</summary>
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

    /// <summary>Whether it is among those that get requests at all.</summary>
    /// <param name="panic">Whether the reasons against it do not count, because too many are out.</param>
    public bool IsIn(bool panic)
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

    /// <summary>The part of its share that it gets, from a tenth to 1.</summary>
    public double Growth(long now, double slowStart) => Since == 0 ? 1 : Math.Clamp((now - Since) / slowStart, 0.1, 1);

    public void Add(ExclusionReason reason) => Interlocked.Or(ref _exclusion, (int)reason);

    public void Remove(ExclusionReason reason) => Interlocked.And(ref _exclusion, ~(int)reason);

    /// <summary>The estimate that picks compare, timestamp units. An idle endpoint that has not answered often enough counts as 0: it is asked,
    /// one request at a time, until it is known; else a newcomer would wait until the default estimate, or one cold answer, has faded.
    /// While requests wait for an answer the estimate does not fade: else one that hangs would soon look like the fastest. One that owes
    /// answers for long counts as slow as it is silent. It may only be long polls that wait, so now and then it is taken as before: an
    /// answer settles it.</summary>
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

    /// <summary>Whether it seems to hang, and it is too soon to try it again. Then it does not matter how much the others have to do: after a pause of this
    /// proxy that may be hundreds of requests, and all would go where nothing is pending any more.</summary>
    public bool Hangs(long now) => (_isDoubtful || (Pending > 0 && Silence(now) > Math.Max(Longest, _firstPause))) && IsPausing(now);

    /// <summary>Whether the next request will be one that finds out if it still answers; see <see cref="Begin"/>.</summary>
    public bool IsProbeDue(long now) => (_isDoubtful || (Pending > 0 && IsSilent(now))) && !IsPausing(now);

    /// <returns>Whether this request finds out if the endpoint, silent for long, still answers.</returns>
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
            Volatile.Write(ref _tries, Math.Min(_tries + (isTry ? 1 : 0), MostTries));
        }

        Volatile.Write(ref _pausesSince, now);
        Pass += 1.0 / Weight;
        return isTry;
    }

    public void End() => Interlocked.Decrement(ref _pending);

    /// <param name="latency">In timestamp units.</param>
    /// <param name="now">When the answer came.</param>
    public void RecordResponse(long latency, long now)
    {
        RecordResponse(now);
        _ewma.Observe(latency, now);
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

    /// <summary>A caller gave a request up before there was an answer. That says nothing of an endpoint that answers others; but one that was silent for long
    /// must not look idle and fast as soon as nobody waits for it any more.</summary>
    public void RecordCancellation(long now)
    {
        if (IsSilent(now))
        {
            Interlocked.Increment(ref _abandoned);
            _isDoubtful = true;
            Volatile.Write(ref _pausesSince, now);
        }
    }

    public void AppReached()
    {
        _isRefusing = false;
        ConnectSucceeded();
    }

    public void ConnectSucceeded() => Volatile.Write(ref _connectFailures, 0);

    /// <param name="now">When the connection could not be opened.</param>
    /// <param name="jitter">In [0, 1): spreads the next attempts of many proxies.</param>
    public void ConnectFailed(long now, double jitter)
    {
        var failures = Interlocked.Increment(ref _connectFailures);
        _isRefusing = true;
        var pause = Math.Min(_maxBackoff, _minBackoff << Math.Min(failures - 1, 10));
        Volatile.Write(ref _notBefore, now + (long)(pause * (0.5 + (jitter / 2))));
    }

    /// <summary>Since when it owes an answer.</summary>
    private long Silence(long now) => now - Math.Max(Volatile.Read(ref _busySince), LastResponse);

    private bool IsSilent(long now) => Silence(now) > Longest;

    /// <summary>Whether it is too soon to try it, if it is silent.</summary>
    private bool IsPausing(long now) => now - Volatile.Read(ref _pausesSince) < _firstPause << (2 * Volatile.Read(ref _tries));
}
