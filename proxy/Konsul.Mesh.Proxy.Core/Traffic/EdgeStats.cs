using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Traffic;

/// <summary>The traffic of one edge, or of one row of its breakdown, in one interval.</summary>
public sealed class EdgeStats
{
    private static readonly int FlagCount = Enum.GetValues<ResponseFlag>().Length;

    public long Requests { get; internal set; }

    /// <summary>Requests and connections that failed. Denials are not errors.</summary>
    public long Errors { get; internal set; }

    /// <summary>Responses with status 4xx or a gRPC status other than OK that are neither errors nor denials.</summary>
    public long ClientErrors { get; internal set; }

    public long Denied { get; internal set; }

    /// <summary>TCP connections that were opened or denied.</summary>
    public long Connections { get; internal set; }

    /// <summary>TCP connections and long requests that are open at the end of the interval.</summary>
    public long Open { get; internal set; }

    public RequestOutcomes Outcomes { get; internal set; }

    public long RequestBytes { get; internal set; }

    public long ResponseBytes { get; internal set; }

    /// <summary>Requests by <see cref="LatencyBuckets"/>.</summary>
    public IReadOnlyList<long> Latency => LatencyCounts;

    /// <summary>The turns of TCP connections by <see cref="TurnBuckets"/>; empty on other edges.</summary>
    public IReadOnlyList<long> Turns => TurnCounts;

    /// <summary>TCP connections whose client waits for the server at the end of the interval.</summary>
    public long Waiting { get; private set; }

    public TimeSpan OldestWait { get; private set; }

    public IEnumerable<(ResponseFlag Flag, long Count)> Flags =>
        FlagCounts.Select((count, flag) => (Flag: (ResponseFlag)flag, Count: count)).Where(f => f.Flag != ResponseFlag.None && f.Count > 0);

    /// <summary>On inbound HTTP edges.</summary>
    public IReadOnlyList<CallCount> Calls { get; internal set; } = [];

    public IReadOnlyCollection<KeyValuePair<string, EdgeStats>> Routes { get; internal set; } = [];

    public IReadOnlyCollection<KeyValuePair<string, EdgeStats>> Statuses { get; internal set; } = [];

    public IReadOnlyCollection<KeyValuePair<string, EdgeStats>> Instances { get; internal set; } = [];

    internal long[] LatencyCounts { get; } = new long[LatencyBuckets.Bounds.Length + 1];

    internal long[] FlagCounts { get; } = new long[FlagCount];

    internal long[] TurnCounts { get; set; } = [];

    internal void AddWaits(long count, TimeSpan oldest)
    {
        Waiting += count;
        OldestWait = oldest > OldestWait ? oldest : OldestWait;
    }

    internal EdgeStats Add(EdgeStats other)
    {
        AddWaits(other.Waiting, other.OldestWait);
        TurnCounts = TurnCounts.Length > 0 ? TurnCounts : new long[other.TurnCounts.Length];
        Add(TurnCounts, other.TurnCounts);
        Requests += other.Requests;
        Errors += other.Errors;
        ClientErrors += other.ClientErrors;
        Denied += other.Denied;
        Connections += other.Connections;
        Open += other.Open;
        Outcomes = Outcomes.Plus(other.Outcomes);
        RequestBytes += other.RequestBytes;
        ResponseBytes += other.ResponseBytes;
        Calls = [.. Calls, .. other.Calls];
        Routes = [.. Routes, .. other.Routes];
        Statuses = [.. Statuses, .. other.Statuses];
        Instances = [.. Instances, .. other.Instances];
        Add(LatencyCounts, other.LatencyCounts);
        Add(FlagCounts, other.FlagCounts);
        return this;
    }

    private static void Add(long[] sums, long[] counts)
    {
        for (var i = 0; i < counts.Length; i++)
        {
            sums[i] += counts[i];
        }
    }
}
