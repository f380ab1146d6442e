namespace Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;

/// <summary>Collects the ends of calls until they are summarized. All times are in seconds. Not thread-safe.</summary>
internal sealed class SampleWindow
{
    /// <summary>The latest latencies, as a ring.</summary>
    private readonly double[] _latencies = new double[256];
    private int _arrivals;
    private int _answers;
    private int _timeouts;
    private double _timeoutTotal;
    private int _pending;
    private int _leastPending;

    /// <summary>Null until the first call.</summary>
    private double? _start;

    public int Samples => _answers + _timeouts;

    public double Length(double now) => now - (_start ?? now);

    public void BeginCall(double now)
    {
        _start ??= now;
        _arrivals++;
        _pending++;
    }

    public void EndCall()
    {
        _pending--;
        _leastPending = Math.Min(_leastPending, _pending);
    }

    public void AddAnswer(double latency)
    {
        _latencies[_answers % _latencies.Length] = latency;
        _answers++;
    }

    public void AddTimeout(double waited)
    {
        _timeouts++;
        _timeoutTotal += waited;
    }

    /// <summary>Ends a window that has samples and a length, and begins the next.</summary>
    public WindowSummary Close(double now)
    {
        var latencies = _latencies.AsSpan(0, Math.Min(_answers, _latencies.Length));
        latencies.Sort();
        var summary = new WindowSummary
        {
            End = now,
            Latency = latencies.IsEmpty ? null : latencies[latencies.Length / 4],
            Throughput = _answers / Length(now),
            ArrivalRate = _arrivals / Length(now),
            Backlog = _leastPending,
            TimeoutFraction = (double)_timeouts / Samples,
            Timeout = _timeouts == 0 ? 0 : _timeoutTotal / _timeouts,
        };

        _start = now;
        _arrivals = 0;
        _answers = 0;
        _timeouts = 0;
        _timeoutTotal = 0;
        _leastPending = _pending;
        return summary;
    }
}
