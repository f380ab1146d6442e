namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>The part of an <see cref="EndpointHealth"/> that notices when responses do not come. Thread-safe and lock-free.</summary>
/// <remarks>
/// An endpoint is silent if calls are pending and it has sent no response for a multiple of its usual latency. Long polls look the same.
/// So it is only avoided for a pause, after which the next call is a probe. The pause quadruples with each probe that gets no response.
/// </remarks>
internal sealed class Responsiveness(long frequency, long now)
{
    /// <summary>The multiple of the usual latency after which a response is overdue.</summary>
    public const double OverdueFactor = 4;

    /// <summary>Abandoned requests in a row that make it <see cref="Suspicion.Hung"/>.</summary>
    private const int HungAt = 3;

    private const int MaxProbeBackoffSteps = 3;

    private int _pending;
    private int _probes;
    private int _abandoned;
    private long _busySince;
    private long _lastRequest;
    private long _lastResponse = now;
    private double _usualLatency;

    public int Pending => Volatile.Read(ref _pending);

    /// <summary>When a request last began or was abandoned.</summary>
    public long LastRequest => Volatile.Read(ref _lastRequest);

    public long LastResponse => Volatile.Read(ref _lastResponse);

    public long NextProbe => LastRequest + (FirstPause << (2 * Volatile.Read(ref _probes)));

    /// <summary>The latency estimate without decay, in timestamp units.</summary>
    public double UsualLatency
    {
        get => Volatile.Read(ref _usualLatency);
        set => Volatile.Write(ref _usualLatency, value);
    }

    /// <summary>How long requests may be pending without any response before the endpoint is silent.</summary>
    public TimeSpan Deadline => TimeSpan.FromSeconds(LongestSilence / frequency);

    /// <summary>Whether it has left several probes or callers without a response, and still has calls that wait or were given up.</summary>
    public bool IgnoresProbes => (Volatile.Read(ref _probes) > 1 && (IsDoubtful || Pending > 0)) || Volatile.Read(ref _abandoned) >= HungAt;

    /// <summary>One second.</summary>
    public long FirstPause => frequency;

    private double LongestSilence => Math.Max(UsualLatency * OverdueFactor, frequency / 10);

    /// <summary>Whether a caller has canceled while it was silent. It must not look idle and fast once all its callers have.</summary>
    private bool IsDoubtful => Volatile.Read(ref _abandoned) > 0;

    /// <summary>How long requests have been pending without any response.</summary>
    public long Silence(long now) => now - Math.Max(Volatile.Read(ref _busySince), LastResponse);

    public bool IsSilent(long now) => Silence(now) > LongestSilence;

    public bool IsPausing(long now) => now < NextProbe;

    /// <summary>
    /// Whether responses are overdue and no probe is due. It then loses regardless of load: after a pause of this proxy, the others may
    /// have hundreds of active requests while it has none.
    /// </summary>
    public bool IsOverdue(long now) =>
        (IsDoubtful || (Pending > 0 && Silence(now) > Math.Max(LongestSilence, FirstPause))) && IsPausing(now);

    public bool IsHung(long now) => Volatile.Read(ref _abandoned) >= HungAt && now - LastResponse > FirstPause && IsPausing(now);

    /// <returns>Whether this request is a probe.</returns>
    public bool OnBegin(long now)
    {
        var isFirst = Interlocked.Increment(ref _pending) == 1;
        if (isFirst)
        {
            Volatile.Write(ref _busySince, now);
        }

        var isProbe = (IsDoubtful || (!isFirst && IsSilent(now))) && !IsPausing(now);
        if (isProbe)
        {
            Volatile.Write(ref _probes, Math.Min(_probes + 1, MaxProbeBackoffSteps));
        }

        Volatile.Write(ref _lastRequest, now);
        return isProbe;
    }

    public void OnEnd() => Interlocked.Decrement(ref _pending);

    public void OnResponse(long now)
    {
        if (IsDoubtful || Volatile.Read(ref _probes) != 0)
        {
            Volatile.Write(ref _probes, 0);
            Volatile.Write(ref _abandoned, 0);
        }

        Volatile.Write(ref _lastResponse, now);
    }

    /// <summary>A request was canceled before its response.</summary>
    public void OnCanceled(long now)
    {
        if (IsSilent(now))
        {
            Interlocked.Increment(ref _abandoned);
            Volatile.Write(ref _lastRequest, now);
        }
    }
}
