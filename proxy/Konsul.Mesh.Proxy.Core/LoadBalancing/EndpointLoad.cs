using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>The load balancing statistics of one endpoint. Thread-safe and lock-free.</summary>
internal sealed class EndpointLoad
{
    private readonly PeakEwma _ewma;
    private readonly Responsiveness _responses;
    private readonly double _noiseFloor;
    private TypicalLatency _typical;
    private ErrorRate _errors;
    private ErrorRate _retriableFailures;

    public EndpointLoad(PeakEwmaOptions options, long frequency, long now, int weight)
    {
        Health = new EndpointHealth(options, frequency, now);
        Weight = Math.Max(1, weight);
        _ewma = new PeakEwma(options, frequency, now);
        _noiseFloor = options.NoiseFloor.TotalSeconds * frequency;
        _responses = Health.Responses;
        _responses.UsualLatency = Math.Max(_ewma.Last, _noiseFloor);
    }

    public EndpointHealth Health { get; }

    public int Weight { get; set; }

    /// <summary>A hash of the endpoint's name, for hashing policies.</summary>
    public ulong Key { get; init; }

    /// <summary>When slow start began, on joining or rejoining an active cluster; 0 when it is not in slow start.</summary>
    public long Since { get; set; }

    /// <summary>The stride scheduling counter: each pick adds 1/weight. The lower value wins a tie.</summary>
    public double Pass { get; set; }

    public int Pending => _responses.Pending;

    /// <summary>The fraction of recent calls that ended in an error of any kind, from 0 to 1.</summary>
    public double ErrorRate => _errors.Value;

    /// <summary>The fraction of recent attempts that failed in a way that a retry could mend, from 0 to 1.</summary>
    public double RetriableFailureRate => _retriableFailures.Value;

    /// <summary>The latency estimate in timestamp units, for display.</summary>
    public double Estimate(long now) => _ewma.Read(now);

    /// <summary>The slow start factor, from 0.1 to 1.</summary>
    public double SlowStartFactor(long now, double slowStart) => Since == 0 ? 1 : Math.Clamp((now - Since) / slowStart, 0.1, 1);

    /// <summary>
    /// The latency estimate for picks, in timestamp units. An idle endpoint with too few samples reports 0, so it warms up one request at a
    /// time instead of waiting for the default estimate or a cold sample to decay. There is no decay while requests are pending, or a hung
    /// endpoint would soon look fastest. When responses are overdue, the estimate is the time without a response. Long polls look the same,
    /// so the usual estimate is periodically restored to let a probe through.
    /// </summary>
    public double Latency(long now)
    {
        if (Pending == 0)
        {
            return _ewma.IsWarm ? Math.Max(_ewma.Read(now), _noiseFloor) : 0;
        }

        var (usual, silence) = (_responses.UsualLatency, _responses.Silence(now));
        if (!_responses.IsSilent(now))
        {
            return Math.Clamp(silence, usual, usual * Responsiveness.OverdueFactor);
        }

        return _responses.IsPausing(now) ? Math.Max(silence, _responses.FirstPause) : usual;
    }

    /// <summary>Whether its responses are consistently slower than the other's. That fades while it is idle, to allow a retest.</summary>
    public bool IsSlowerThan(EndpointLoad other, long now) =>
        _ewma.IsWarm && _typical.IsAbove(other._typical, age: Pending == 0 ? _ewma.Age(now) : 0);

    /// <inheritdoc cref="Responsiveness.IsOverdue"/>
    public bool Hangs(long now) => _responses.IsOverdue(now);

    /// <returns>Whether this request probes an unresponsive endpoint.</returns>
    public bool Begin(long now)
    {
        Pass += 1.0 / Weight;
        return _responses.OnBegin(now);
    }

    public void End() => _responses.OnEnd();

    /// <param name="latency">In timestamp units.</param>
    public void RecordResponse(long latency, long now)
    {
        Health.OnResponse(now);
        _ewma.Observe(latency, now);
        _typical.Observe(Math.Max(latency, Math.Max(_noiseFloor, 1)));
        _responses.UsualLatency = Math.Max(_ewma.Last, _noiseFloor);
    }

    /// <summary>An error may have skipped the work, so its latency can raise the estimates, but cannot lower them.</summary>
    /// <param name="latency">In timestamp units.</param>
    public void RecordResponse(long latency, bool isError, long now)
    {
        if (isError && latency <= _ewma.Last)
        {
            Health.OnResponse(now);
        }
        else
        {
            RecordResponse(latency, now);
        }
    }

    public void RecordOutcome(bool isError) => _errors.Observe(isError);

    public void RecordAttempt(bool isRetriableFailure) => _retriableFailures.Observe(isRetriableFailure);
}
