using Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;

namespace Konsul.Mesh.Proxy.Core.Tests.Resilience;

/// <summary>
/// A seeded discrete event simulation of callers that reach one app, each through its own <see cref="AdaptiveConcurrencyLimit"/>. Calls
/// arrive whatever comes back. All times are in simulated seconds.
/// </summary>
internal sealed class LimitSimulation(SimulatedApp app, int seed = 1, int callers = 1)
{
    private const long Frequency = 1_000_000;
    private readonly Random _random = new(seed);
    private readonly AdaptiveConcurrencyLimit[] _limits =
        [.. Enumerable.Range(0, callers).Select(_ => new AdaptiveConcurrencyLimit(Frequency))];
    private readonly PriorityQueue<Action, double> _events = new();
    private readonly Queue<Call> _queue = new();
    private List<double> _latencies = [];
    private double _now = 1000;
    private int _busy;

    /// <summary>May be replaced between runs.</summary>
    public SimulatedApp App { get; set; } = app;

    /// <summary>After how long a client cancels its call.</summary>
    public double Timeout { get; set; } = double.PositiveInfinity;

    /// <summary>Whether calls arrive at even intervals, and not as a Poisson process.</summary>
    public bool IsSteady { get; init; }

    /// <summary>In all runs together.</summary>
    public int Refused { get; private set; }

    private long Timestamp => (long)(_now * Frequency);

    /// <summary>Adds calls to the next run, spread evenly over its first <paramref name="seconds"/>.</summary>
    public void Burst(int calls, double seconds = 0)
    {
        for (var i = 0; i < calls; i++)
        {
            _events.Enqueue(Send, _now + (seconds * i / calls));
        }
    }

    /// <param name="perSecond">The calls of all callers together.</param>
    public Result Run(double seconds, double perSecond)
    {
        var end = _now + seconds;
        var refusedBefore = Refused;
        _latencies = [];
        for (var at = _now + Gap(perSecond); at < end; at += Gap(perSecond))
        {
            _events.Enqueue(Send, at);
        }

        while (_events.TryPeek(out _, out var at) && at < end)
        {
            _now = at;
            _events.Dequeue()();
        }

        _now = end;
        _latencies.Sort();
        var p90 = _latencies.Count == 0 ? double.PositiveInfinity : _latencies[_latencies.Count * 9 / 10];
        return new Result(Refused - refusedBefore, _latencies.Count / seconds, p90);
    }

    private double Gap(double perSecond) => (IsSteady ? 1 : -Math.Log(1 - _random.NextDouble())) / perSecond;

    private void Send()
    {
        var limit = _limits[_random.Next(_limits.Length)];
        if (limit.TryAdmit(Timestamp) is not { } permit)
        {
            Refused++;
            return;
        }

        var call = new Call(permit, _now);
        if (double.IsFinite(Timeout))
        {
            _events.Enqueue(() => End(call, CallResult.Unanswered), _now + Timeout);
        }

        _queue.Enqueue(call);
        StartWork();
    }

    private void StartWork()
    {
        while (_busy < App.Workers && _queue.TryDequeue(out var call))
        {
            if (!call.HasEnded || !App.SkipsCanceled)
            {
                _busy++;
                _events.Enqueue(() => FinishWork(call), _now + App.Work(_random));
            }
        }
    }

    private void FinishWork(Call call)
    {
        _busy--;
        End(call, CallResult.Answered);
        StartWork();
    }

    private void End(Call call, CallResult result)
    {
        if (call.HasEnded)
        {
            return;
        }

        call.HasEnded = true;
        call.Permit.Release(result, Timestamp);
        if (result == CallResult.Answered)
        {
            _latencies.Add(_now - call.Sent);
        }
    }

    /// <param name="Goodput">The calls per second that were answered before their clients left.</param>
    /// <param name="P90">The latency of those calls.</param>
    public sealed record Result(int Refused, double Goodput, double P90);

    private sealed record Call(ConcurrencyPermit Permit, double Sent)
    {
        public bool HasEnded { get; set; }
    }
}
