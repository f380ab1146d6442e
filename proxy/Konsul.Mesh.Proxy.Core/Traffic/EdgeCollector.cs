using System.Collections.Concurrent;

namespace Konsul.Mesh.Proxy.Core.Traffic;

/// <summary>Gathers the edges that had traffic since the last collection. The metrics' series cap does not apply to them.</summary>
internal sealed class EdgeCollector(bool includesPaths)
{
    public const int MaxEdges = 1000;

    private readonly ConcurrentQueue<EdgeState> _active = new();
    private readonly CallBudget _budget = new();
    private readonly CallBudget _breakdownBudget = new();
    private long _unrouted;

    public void CountUnrouted() => Interlocked.Increment(ref _unrouted);

    public void Activate(EdgeState edge) => _active.Enqueue(edge);

    public CallTable CreateCallTable() => new(_budget, includesPaths);

    public BreakdownTable CreateBreakdownTable() => new(_breakdownBudget, includesPaths);

    /// <summary>Ends the interval. Not thread-safe.</summary>
    /// <param name="ownDatacenter">Reported as empty.</param>
    public CollectedTraffic Collect(string? ownDatacenter)
    {
        Dictionary<EdgeKey, EdgeStats> edges = [];
        for (var count = _active.Count; count > 0 && _active.TryDequeue(out var edge); count--)
        {
            var (key, stats) = (edge.Key.Datacenter == ownDatacenter ? edge.Key with { Datacenter = "" } : edge.Key, edge.Take());
            edges[key] = edges.TryGetValue(key, out var same) ? same.Add(stats) : stats;
        }

        // Inbound edges come first, because policy rehearsal depends on them.
        var ranked = edges.OrderByDescending(e => (e.Key.IsInbound, Volume(e.Value))).ToList();
        return new CollectedTraffic([.. ranked.Take(MaxEdges)], ranked.Skip(MaxEdges).Sum(e => Volume(e.Value)))
        {
            Unrouted = Interlocked.Exchange(ref _unrouted, 0),
        };
    }

    private static long Volume(EdgeStats stats) => stats.Requests + Math.Max(stats.Connections, stats.Open);
}
