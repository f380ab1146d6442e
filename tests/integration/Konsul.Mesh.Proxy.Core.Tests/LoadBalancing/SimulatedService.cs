using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.LoadBalancing;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.LoadBalancing;

/// <summary>
/// A seeded discrete event simulation of callers that balance over the same instances. Calls arrive as a Poisson process, whatever comes
/// back. Like a sidecar, each caller has its own policy and knows only its own calls. One timestamp is a microsecond.
/// </summary>
internal sealed class SimulatedService
{
    private const long Frequency = 1_000_000;
    private const long Millisecond = Frequency / 1000;
    private const long RoundTrip = Millisecond / 2;

    private readonly Random _workload;
    private readonly SeededRandom _draws;
    private readonly Caller[] _callers;
    private readonly long[] _busyUntil;
    private readonly PriorityQueue<Call, long> _responses = new();
    private long _now = Frequency;
    private double _slowStart;

    public SimulatedService(SimulatedInstance[] instances, int callers = 1, int seed = 1)
    {
        Instances = instances;
        _workload = new Random(seed);
        _draws = new SeededRandom(-seed - 1);
        _busyUntil = new long[instances.Length];
        _callers = [.. Enumerable.Range(0, callers).Select(_ => NewCaller())];
    }

    /// <summary>An element may be replaced between runs.</summary>
    public SimulatedInstance[] Instances { get; }

    /// <summary>Replaces the policy by HAProxy's <c>leastconn</c>, which compares all instances and rotates on ties.</summary>
    public bool UsesLeastConnections { get; init; }

    public void BeginSlowStart(int instance, int seconds)
    {
        _slowStart = seconds * Frequency;
        foreach (var caller in _callers)
        {
            caller.Loads[instance].Since = _now;
        }
    }

    /// <param name="perSecond">The calls of all callers together.</param>
    public Result Run(int seconds, double perSecond)
    {
        var calls = new int[Instances.Length];
        List<double> milliseconds = [];
        var end = _now + (seconds * Frequency);
        while (_now < end)
        {
            _now += (long)(-Math.Log(1 - _workload.NextDouble()) * Frequency / perSecond);
            DeliverResponses();
            var caller = _callers[_workload.Next(_callers.Length)];
            var picked = Pick(caller);
            calls[picked]++;
            milliseconds.Add((double)Send(caller, picked) / Millisecond);
        }

        milliseconds.Sort();
        double[] shares = [.. calls.Select(count => (double)count * calls.Length / milliseconds.Count)];
        return new Result(shares, milliseconds.Average(), milliseconds[milliseconds.Count * 9 / 10]);
    }

    private Caller NewCaller()
    {
        int[] weights = [.. Instances.Select(instance => instance.Weight)];
        EndpointLoad[] loads = [.. weights.Select(weight => new EndpointLoad(new PeakEwmaOptions(), Frequency, _now, weight))];
        return new Caller(loads, LoadBalancingPolicies.Create(Balancing.Default, loads, weights, new RoundRobinCounter(0)));
    }

    private int Pick(Caller caller)
    {
        if (UsesLeastConnections)
        {
            return caller.Loads.Index().MinBy(load => (load.Item.Pending, load.Item.Health.Responses.LastRequest)).Index;
        }

        var from = new Candidates { Loads = caller.Loads, Now = _now, Random = _draws, SlowStart = _slowStart };
        var picked = caller.Policy.Pick(from);
        return picked >= 0 ? picked : from.Search();
    }

    /// <returns>The call's latency.</returns>
    private long Send(Caller caller, int at)
    {
        var instance = Instances[at];
        var isError = _workload.NextDouble() < instance.Errors;
        var work = isError ? 0 : (long)(instance.Milliseconds(_workload) * Millisecond);
        var start = instance.IsSingleThreaded ? Math.Max(_now, _busyUntil[at]) : _now;
        _busyUntil[at] = start + work;
        var answered = start + work + RoundTrip;
        caller.Loads[at].Begin(_now);
        _responses.Enqueue(new Call(caller.Loads[at], _now, isError), answered);
        return answered - _now;
    }

    private void DeliverResponses()
    {
        while (_responses.TryPeek(out var call, out var answered) && answered <= _now)
        {
            _responses.Dequeue();
            call.Load.RecordResponse(answered - call.Sent, call.IsError, answered);
            call.Load.RecordOutcome(call.IsError);
            call.Load.End();
        }
    }

    /// <param name="Shares">Each instance's calls, where 1 is an even share.</param>
    /// <param name="Mean">In simulated milliseconds, like <paramref name="P90"/>.</param>
    public sealed record Result(double[] Shares, double Mean, double P90);

    private sealed record Caller(EndpointLoad[] Loads, ILoadBalancingPolicy Policy);

    private readonly record struct Call(EndpointLoad Load, long Sent, bool IsError);
}
