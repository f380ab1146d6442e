using System.Collections.ObjectModel;
using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>A sum of traffic. Counts are fractional inside, because an interval may lie partly in a period.</summary>
internal sealed class TrafficStats
{
    // Indexes into Values, followed by the latency buckets. They are part of the format of SeriesRecords.
    public const int RequestsIndex = 0;
    public const int ErrorsIndex = 1;
    public const int DeniedIndex = 2;
    public const int ConnectionsIndex = 3;
    public const int OpenIndex = 4;
    public const int MaxFlags = 32;
    public const int OutcomeCount = (int)RequestOutcome.Cut + 1;
    private const int RequestBytesIndex = 5;
    private const int ResponseBytesIndex = 6;
    private const int LatencyIndex = 7;

    // The decimal places in a response.
    private const int RateDigits = 4;
    private const int ShareDigits = 6;
    private const int LatencyDigits = 3;

    /// <summary>The response flags with which a proxy fails a call that nothing has told it to fail.</summary>
    private static readonly string[] FailureFlags = ["UH", "UF", "UO", "OM", "NI", "UC", "UT", "LR"];

    /// <summary>Many TCP connections end with a reset or an idle timeout.</summary>
    private static readonly string[] ConnectFailureFlags = ["UH", "UF", "UO", "OM", "NI"];

    private static readonly Dictionary<string, double> NoFlags = [];
    private Dictionary<string, double>? _flags;
    private double[]? _outcomes;

    public double[] Values { get; } = new double[LatencyIndex + LatencyBuckets.Bounds.Length + 1];

    public double RequestsPerSecond { get; set; }

    /// <summary>Not among <see cref="Values"/>, because a 0.5.0 server cannot read a record with more of those.</summary>
    public double ClientErrorsValue { get; set; }

    /// <summary>Null unless TCP connections had a turn, or a client is waiting.</summary>
    public TurnCounts? Turns { get; set; }

    public long Requests => Count(RequestsIndex);

    public long Connections => Count(ConnectionsIndex);

    public long OpenConnections => Count(OpenIndex);

    /// <summary>Requests and connections that an intention denied.</summary>
    public long Denied => Math.Min(Count(DeniedIndex), Requests + Connections);

    /// <summary>Failed requests and connections, without the denied ones.</summary>
    public long Errors => Math.Min(Count(ErrorsIndex), Requests + Connections - Denied);

    /// <summary>Responses with status 4xx or its gRPC equivalent, without denials.</summary>
    public long ClientErrors => (long)Math.Min(ClientErrorsValue + 0.5, Requests + Connections - Denied - Errors);

    /// <summary>Excludes denied calls; null if there are no others.</summary>
    public double? SuccessRate => Requests + Connections - Denied is > 0 and var admitted ? 1 - ((double)Errors / admitted) : null;

    /// <summary>The errors that a proxy has produced, for want of a response to pass on.</summary>
    public long MeshErrors =>
        Math.Clamp((long)(MeshFlags.Sum(flag => flag.Value) + 0.5) - CountOf(RequestOutcome.IdleTimeouts), 0, Errors);

    public IEnumerable<KeyValuePair<string, double>> MeshFlags =>
        Flags.Where(flag => (Requests > 0 ? FailureFlags : ConnectFailureFlags).Contains(flag.Key));

    /// <summary>Requests whose client left before their response began. They are not errors.</summary>
    public long Abandoned => Math.Min(CountOf(RequestOutcome.Abandoned), Requests + Connections - Denied - Errors);

    /// <summary>Like <see cref="SuccessRate"/>, but abandoned requests have failed. Those that may be long polls do not count.</summary>
    public double? CompletionRate
    {
        get
        {
            var counted = Requests + Connections - Denied - Math.Min(CountOf(RequestOutcome.AbandonedLate), Abandoned);
            var completed = Requests + Connections - Denied - Errors - Abandoned;
            return counted > 0 ? (double)completed / counted : null;
        }
    }

    /// <summary>Requests by latency bucket.</summary>
    public ReadOnlySpan<double> Latency => Values.AsSpan(LatencyIndex);

    public IReadOnlyDictionary<string, double> Flags => _flags ?? NoFlags;

    public bool IsEmpty => RequestsPerSecond == 0 && Turns is null && Values.AsSpan().IndexOfAnyExcept(0d) < 0;

    /// <summary>Outcomes alone, as of requests that have not ended, do not count for <see cref="IsEmpty"/>.</summary>
    public bool HasOutcomes => _outcomes.AsSpan().ContainsAnyExcept(0d);

    public long CountOf(RequestOutcome outcome) => (long)((_outcomes?[(int)outcome] ?? 0) + 0.5);

    public void AddOutcome(RequestOutcome outcome, double count)
    {
        if (count != 0)
            (_outcomes ??= new double[OutcomeCount])[(int)outcome] += count;
    }

    public void Clear()
    {
        Array.Clear(Values);
        _outcomes.AsSpan().Clear();
        _flags?.Clear();
        Turns = null;
        RequestsPerSecond = ClientErrorsValue = 0;
    }

    public void Set(EdgeReport edge)
    {
        Clear();
        ReadOnlySpan<double> counts =
            [edge.Requests, edge.Errors, edge.Denied, edge.Connections, edge.Open, edge.RequestBytes, edge.ResponseBytes];
        counts.CopyTo(Values);
        ClientErrorsValue = Math.Min(edge.ClientErrors, edge.Requests);
        for (var i = 0; i < edge.Latency.Count; i++)
            Values[LatencyIndex + i] = edge.Latency[i];
        if (edge.Outcomes is { } outcomes)
            AddOutcomes(outcomes, edge.Requests, edge.Connections);
        if (edge is { Protocol: Protocol.Tcp, Turns: { } turns })
            Turns = TurnCounts.Of(turns);
        if (edge.Flags.Count == 0)
            return;
        foreach (var (flag, count) in edge.Flags)
            AddFlag(flag, count);
    }

    public static TrafficStats Sum(IEnumerable<TrafficEdge> edges)
    {
        var sum = new TrafficStats();
        foreach (var edge in edges)
            sum.Add(edge.Stats);
        return sum;
    }

    public void Add(TrafficStats other, double weight = 1)
    {
        for (var i = 0; i < Values.Length; i++)
            Values[i] += other.Values[i] * weight;
        ClientErrorsValue += other.ClientErrorsValue * weight;
        RequestsPerSecond += other.RequestsPerSecond * weight;
        for (var i = 0; i < other._outcomes?.Length; i++)
            AddOutcome((RequestOutcome)i, other._outcomes[i] * weight);
        if (other.Turns is { } turns)
            (Turns ??= new()).Add(turns, weight);
        foreach (var (flag, count) in other._flags ?? NoFlags)
            AddFlag(flag, count * weight);
    }

    public void AddFlag(string flag, double count) => SetFlag(flag, Flags.GetValueOrDefault(flag) + count);

    public void SetFlag(string flag, double count)
    {
        _flags ??= [];
        if (_flags.Count < MaxFlags || _flags.ContainsKey(flag))
            _flags[flag] = count;
    }

    /// <summary>Null without requests.</summary>
    public double? LatencyMs(double quantile) => 1000 * LatencyBuckets.Quantile(Latency, quantile);

    /// <param name="knowsOpen">False for a part of an edge's calls to which its open connections cannot be attributed.</param>
    public CallStats ToCallStats(bool knowsOpen = true) => new()
    {
        Requests = Requests,
        Errors = Errors,
        Denied = Denied,
        RequestsPerSecond = Math.Round(RequestsPerSecond, RateDigits),
        MeshErrors = MeshErrors,
        Abandoned = Abandoned,
        SuccessRate = Round(SuccessRate, ShareDigits),
        CompletionRate = Round(CompletionRate, ShareDigits),
        LatencyP50Ms = Round(LatencyMs(0.5), LatencyDigits),
        LatencyP95Ms = Round(LatencyMs(0.95), LatencyDigits),
        LatencyP99Ms = Round(LatencyMs(0.99), LatencyDigits),
        Connections = Connections,
        OpenConnections = knowsOpen ? OpenConnections : null,
        Turns = Turns?.ToTurnStats(),
        RequestBytes = Count(RequestBytesIndex),
        ResponseBytes = Count(ResponseBytesIndex),
        Flags = RoundedFlags(),
    };

    /// <summary>From the fractional counts: the rounded ones are too coarse for a step that has just begun.</summary>
    public CallRates ToCallRates(double seconds) => new()
    {
        Requests = Math.Round(Values[RequestsIndex] / seconds, RateDigits),
        Connections = Math.Round(Values[ConnectionsIndex] / seconds, RateDigits),
        Errors = Math.Round(Values[ErrorsIndex] / seconds, RateDigits),
        Denied = Math.Round(Values[DeniedIndex] / seconds, RateDigits),
    };

    private static double? Round(double? value, int digits) => value is null ? null : Math.Round(value.Value, digits);

    /// <summary>Sorted by name. Most edges have no flags, and a large response has many edges, so those share one empty instance.</summary>
    private IReadOnlyDictionary<string, long> RoundedFlags()
    {
        if (_flags is null)
            return ReadOnlyDictionary<string, long>.Empty;
        var counted = _flags.Where(flag => flag.Value >= 0.5).OrderBy(flag => flag.Key, StringComparer.Ordinal);
        return counted.ToDictionary(flag => flag.Key, flag => (long)(flag.Value + 0.5));
    }

    /// <summary>Limits the counts, which a proxy may overstate.</summary>
    private void AddOutcomes(OutcomeReport outcomes, ulong requests, ulong connections)
    {
        var overdue = Math.Min(outcomes.Overdue, ReportValidator.MaxCount);
        AddOutcome(RequestOutcome.Overdue, overdue);
        AddOutcome(RequestOutcome.Late, Math.Min(outcomes.Late, requests));
        AddOutcome(RequestOutcome.LateErrors, Math.Min(outcomes.LateErrors, Math.Min(outcomes.Late, requests)));
        AddOutcome(RequestOutcome.Unanswered, Math.Min(outcomes.Unanswered, requests + connections + overdue));
        AddOutcome(RequestOutcome.Unfinished, Math.Min(outcomes.Unfinished, requests + overdue));
        AddOutcome(RequestOutcome.Retried, Math.Min(outcomes.Retried, requests));
        AddOutcome(RequestOutcome.Redirects, Math.Min(outcomes.Redirects, requests));
        AddOutcome(RequestOutcome.Abandoned, Math.Min(outcomes.Abandoned, requests));
        AddOutcome(RequestOutcome.AbandonedLate, Math.Min(outcomes.AbandonedLate, Math.Min(outcomes.Abandoned, requests)));
        AddOutcome(RequestOutcome.IdleTimeouts, Math.Min(outcomes.IdleTimeouts, requests));
        AddOutcome(RequestOutcome.LateStreams, Math.Min(outcomes.LateStreams, Math.Min(outcomes.Late, requests)));

        // A connection begins and ends in different intervals, and an upgraded one counts as a request only when it ends.
        AddOutcome(RequestOutcome.Relayed, Math.Min(outcomes.Relayed, ReportValidator.MaxCount));
        AddOutcome(RequestOutcome.Cut, Math.Min(outcomes.Cut, ReportValidator.MaxCount));
    }

    /// <summary>Limited so that the sum of two cannot overflow.</summary>
    private long Count(int index) => (long)Math.Min(Values[index] + 0.5, 1L << 61);
}
