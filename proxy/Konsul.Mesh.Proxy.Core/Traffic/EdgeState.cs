using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Traffic;

/// <summary>
/// Counts the traffic of one edge, from any thread. The collector knows an edge only while it has something to report, so an edge needs no
/// expiry and outlives its cluster for as long as it has connections.
/// </summary>
internal sealed class EdgeState(EdgeKey key, EdgeCollector collector)
{
    private readonly Lock _lock = new();
    private EdgeStats? _stats;
    private CallTable? _calls;
    private BreakdownTable? _breakdown;
    private long[]? _turns;
    private long _open;

    public EdgeKey Key => key;

    private EdgeStats Stats => _stats ?? Begin();

    private BreakdownTable Breakdown => _breakdown ??= collector.CreateBreakdownTable();

    /// <summary>Whether a request is broken down. The source leaves that to the destination wherever it can.</summary>
    public bool NeedsPath(in RequestSample sample) => key.IsInbound || sample.IsKnownOnlyHere;

    public void RecordRequest(string method, ReadOnlySpan<char> path, in RequestSample sample)
    {
        var bucket = BucketOf(sample.Duration);
        lock (_lock)
        {
            Count(Stats, sample, bucket);
            AddCall(method, path, sample.Result);
            if (!NeedsPath(sample))
            {
                return;
            }

            var isFailing = sample.Result == CallResult.Error;
            Count(Breakdown.Route(method, path, sample.GrpcStatus is not null, isFailing), sample, bucket);
            Count(Breakdown.Status(sample.Status, sample.GrpcStatus, isFailing), sample, bucket);
            if (!key.IsInbound)
            {
                Count(Breakdown.Instance(sample.Instance, isFailing), sample, bucket);
            }
        }
    }

    /// <summary>Counts a request of which only the response was seen, so it has no route.</summary>
    public void RecordResponse(in RequestSample sample)
    {
        var bucket = BucketOf(sample.Duration);
        lock (_lock)
        {
            Count(Stats, sample, bucket);
        }
    }

    public void RecordOpenRequest(string method, ReadOnlySpan<char> path)
    {
        lock (_lock)
        {
            Stats.Open++;
            AddCall(method, path, CallResult.Open);
        }
    }

    /// <summary>Counts a request that is still open, once.</summary>
    public void RecordOverdueRequest(string method, ReadOnlySpan<char> path, bool isGrpc, bool hasResponse)
    {
        var overdue = RequestOutcomes.Incomplete(hasResponse) with { Overdue = 1 };
        lock (_lock)
        {
            Stats.Outcomes = Stats.Outcomes.Plus(overdue);
            if (key.IsInbound)
            {
                var route = Breakdown.Route(method, path, isGrpc, isFailing: false);
                route.Outcomes = route.Outcomes.Plus(overdue);
            }
        }
    }

    public void AddOutcomes(in RequestOutcomes outcomes)
    {
        lock (_lock)
        {
            Stats.Outcomes = Stats.Outcomes.Plus(outcomes);
        }
    }

    public void OpenConnection()
    {
        lock (_lock)
        {
            Stats.Outcomes = Stats.Outcomes.Plus(new(Relayed: 1));
            Stats.Connections++;
            _open++;
            _turns ??= new long[TurnBuckets.Count];
        }
    }

    /// <summary>For a connection that has been opened. It takes no lock.</summary>
    public void RecordTurn(double seconds) => Interlocked.Increment(ref _turns![TurnBuckets.IndexOf(seconds)]);

    /// <summary>Counts a connection whose client is waiting as the interval ends.</summary>
    public void RecordWait(TimeSpan wait)
    {
        lock (_lock)
        {
            Stats.AddWaits(1, wait);
        }
    }

    public void AddBytes(long received, long sent)
    {
        lock (_lock)
        {
            var stats = Stats;
            stats.RequestBytes += received;
            stats.ResponseBytes += sent;
        }
    }

    /// <summary>An open connection that an intention closes counts a second time, so that denials never exceed connections.</summary>
    public void CloseConnection(bool wasOpened, CallResult result, ResponseFlag flag, string? instance)
    {
        lock (_lock)
        {
            _open -= wasOpened ? 1 : 0;
            Stats.Connections += !wasOpened || result == CallResult.Denied ? 1 : 0;
            Count(Stats, result, flag);
            if (!key.IsInbound && result == CallResult.Error)
            {
                var row = Breakdown.Instance(instance, isFailing: true);
                row.Connections++;
                Count(row, result, flag);
            }
        }
    }

    /// <summary>Ends the interval.</summary>
    public EdgeStats Take()
    {
        EdgeStats stats;
        CallTable? calls;
        BreakdownTable? breakdown;
        lock (_lock)
        {
            (stats, calls, _stats, _calls) = (_stats!, _calls, null, null);
            (breakdown, _breakdown) = (_breakdown, null);
            stats.Open += _open;
            if (_open > 0)
            {
                Begin();
            }
        }

        if (_turns is { } turns)
        {
            stats.TurnCounts = [.. turns.Select((_, bucket) => Interlocked.Exchange(ref turns[bucket], 0))];
        }

        stats.Calls = calls?.Complete() ?? [];
        breakdown?.Complete(stats);
        return stats;
    }

    private static int BucketOf(TimeSpan duration)
    {
        var bounds = LatencyBuckets.Bounds;
        var (seconds, bucket) = (duration.TotalSeconds, 0);
        while (bucket < bounds.Length && seconds > bounds[bucket])
        {
            bucket++;
        }

        return bucket;
    }

    private static void Count(EdgeStats stats, in RequestSample sample, int bucket)
    {
        stats.Requests++;
        stats.LatencyCounts[bucket]++;
        stats.RequestBytes += sample.Received;
        stats.ResponseBytes += sample.Sent;
        stats.Outcomes = stats.Outcomes.Plus(sample.Outcomes);
        Count(stats, sample.Result, sample.Flag);
    }

    private static void Count(EdgeStats stats, CallResult result, ResponseFlag flag)
    {
        stats.Errors += result == CallResult.Error ? 1 : 0;
        stats.ClientErrors += result == CallResult.ClientError ? 1 : 0;
        stats.Denied += result == CallResult.Denied ? 1 : 0;
        stats.FlagCounts[(int)flag]++;
    }

    private void AddCall(string method, ReadOnlySpan<char> path, CallResult result)
    {
        if (key.IsInbound)
        {
            (_calls ??= collector.CreateCallTable()).Add(method, path, result);
        }
    }

    private EdgeStats Begin()
    {
        collector.Activate(this);
        return _stats = new EdgeStats();
    }
}
