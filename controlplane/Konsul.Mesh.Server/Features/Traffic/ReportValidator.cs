using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.Telemetry.Conditions;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>Limits what a proxy reports, in place. An edge that is invalid, or not the proxy's to report, counts as dropped.</summary>
internal static class ReportValidator
{
    public const int MaxEdges = 1000;
    public const int MaxCalls = 2000;
    public const int MaxPath = 256;
    public const int MaxMethod = 32;
    public const ulong MaxCount = 1_000_000_000;

    /// <summary>A proxy's 1,000 rows, and for each edge and dimension one for the rest.</summary>
    private const int MaxRows = 1000 + (3 * MaxEdges);

    private const ulong MaxBytes = 1UL << 48;
    private const int MaxRateLimitBytes = 64 << 10;
    private const uint MaxSpanMs = 86_400_000;

    /// <param name="interval">As received.</param>
    /// <param name="service">The proxy's own.</param>
    /// <param name="standsFor">Whether a terminating gateway accepts traffic for another service.</param>
    public static void Limit(TrafficInterval interval, string service, Func<string, bool>? standsFor)
    {
        (interval.DurationMs, interval.AgeMs) = (Math.Clamp(interval.DurationMs, 1, MaxSpanMs), Math.Min(interval.AgeMs, MaxSpanMs));
        List<EdgeReport> valid = [.. interval.Edges.Where(e => IsValid(e, service, standsFor)).Take(MaxEdges)];
        if (valid.Count < interval.Edges.Count)
        {
            interval.Dropped |= 1;
            interval.Edges.Clear();
            interval.Edges.Add(valid);
        }

        var calls = MaxCalls;
        foreach (var edge in valid)
        {
            Limit(edge);
            Truncate(edge.Calls, edge.Inbound ? calls : 0);
            calls -= edge.Calls.Count;
            foreach (var call in edge.Calls)
                Limit(call);
        }
    }

    /// <summary>Every server does this for itself, because an older one passes breakdowns on unchecked.</summary>
    public static void LimitBreakdowns(TrafficInterval interval)
    {
        var rows = MaxRows;
        foreach (var edge in interval.Edges.Where(e => e.Breakdown.Count > 0))
        {
            var last = edge.Inbound ? Dimension.Status : Dimension.Instance;
            if (edge.Breakdown.Count > rows || edge.Breakdown.Any(r => r.Counts is null || r.Dimension <= 0 || r.Dimension > last))
            {
                edge.Breakdown.Clear();
                interval.IncludesBreakdowns = false;
            }

            rows -= edge.Breakdown.Count;
            foreach (var row in edge.Breakdown)
            {
                Limit(row.Counts);
                if (row.Key.Length > MaxPath || row.Key.AsSpan().ContainsAnyExceptInRange(' ', '~'))
                    row.Key = "";
            }
        }
    }

    public static ProxyStatus Limit(ProxyStatus status) => new()
    {
        Version = DisplayText.Of(status.Version),
        SentAtMs = Time(status.SentAtMs),
        CertificateExpiryMs = Time(status.CertificateExpiryMs),
        AppError = DisplayText.Of(status.AppError, 256),
        CertificateErrors = { status.CertificateErrors.Take(4).Select(error => DisplayText.Of(error, 256)) },
        Conditions = { status.Conditions.Take(LastingCondition.MaxCount).Select(Limit) },
        Avoided = { status.Avoided.Where(avoided => IsService(avoided.Service)).Take(AvoidanceReason.MaxReported).Select(Limit) },
        MemoryShortage = status.MemoryShortage is not { } memory ? null : new MemoryShortageStatus
        {
            LimitBytes = memory.LimitBytes,
            Dropped = memory.Dropped,
        },
        Redis = status.Redis is not { } redis ? null : new RedisStatus
        {
            Address = DisplayText.Of(redis.Address, 256),
            Error = DisplayText.Of(redis.Error, 256),
            LatencyUs = redis.LatencyUs,
        },
    };

    /// <summary>Keeps as many limits as fit, and none with a number that JSON cannot hold.</summary>
    public static RateLimitsReport Limit(RateLimitsReport report)
    {
        var room = MaxRateLimitBytes;
        var limits = report.Limits
            .Where(limit => double.IsFinite(limit.PerSecond) && double.IsFinite(limit.Burst))
            .TakeWhile(limit => (room -= 64 + limit.CalculateSize()) >= 0);
        return new RateLimitsReport
        {
            Redis = report.Redis is "up" or "down" ? report.Redis : "none",
            RedisMs = double.IsFinite(report.RedisMs) ? report.RedisMs : 0,
            Limits = { limits },
        };
    }

    public static ReportedCondition Limit(ReportedCondition condition) => new()
    {
        Name = DisplayText.Of(condition.Name),
        IsError = condition.IsError,
        Message = DisplayText.Of(condition.Message, LastingCondition.MaxLength),
        Fix = DisplayText.Of(condition.Fix, LastingCondition.MaxLength),
    };

    /// <summary>Within the range of <see cref="DateTimeOffset"/>.</summary>
    public static long Time(long unixMs) => Math.Clamp(unixMs, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds());

    private static bool IsValid(EdgeReport edge, string service, Func<string, bool>? standsFor) =>
        (edge.Inbound
            ? (edge.Source.Length == 0 || IsService(edge.Source))
                && (edge.Destination == service || standsFor?.Invoke(edge.Destination) == true)
            : edge.Source == service && (IsService(edge.Destination) || IsPassthrough(edge)))
        && (edge.Datacenter.Length == 0 || Names.CheckName(edge.Datacenter) is null)
        && (edge.Subset.Length == 0 || Names.CheckName(edge.Subset) is null);

    private static bool IsPassthrough(EdgeReport edge) => edge is { Protocol: Protocol.Tcp, Datacenter: "", Subset: "" }
        && edge.Destination ==
            (ExternalHost.Parse(edge.Destination) is var (host, port) ? ExternalHost.Authority(host, port) : ExternalHost.Overflow);

    private static bool IsService(string name) => PeeredName.Check(name) is null && QualifiedName.Resolve("", name) == name;

    private static void Limit(EdgeReport edge)
    {
        (edge.Requests, edge.Connections) = (Math.Min(edge.Requests, MaxCount), Math.Min(edge.Connections, MaxCount));
        var total = edge.Requests + edge.Connections;
        (edge.Errors, edge.Denied, edge.Open) = (Math.Min(edge.Errors, total), Math.Min(edge.Denied, total), Math.Min(edge.Open, MaxCount));
        (edge.RequestBytes, edge.ResponseBytes) = (Math.Min(edge.RequestBytes, MaxBytes), Math.Min(edge.ResponseBytes, MaxBytes));
        edge.Subset = edge.Inbound ? "" : edge.Subset;
        if (edge.Protocol is < Protocol.Tcp or > Protocol.Grpc)
            edge.Protocol = edge.Requests > 0 ? Protocol.Http : Protocol.Tcp;
        Truncate(edge.Latency, LatencyBuckets.Bounds.Length + 1);
        for (var i = 0; i < edge.Latency.Count; i++)
            edge.Latency[i] = Math.Min(edge.Latency[i], MaxCount);
        if (edge.Turns is { Counts.Count: > TurnBuckets.Count })
            edge.Turns = null;
        if (edge.Flags.Count == 0)
            return;
        var flags = edge.Flags.Where(f => f.Key.Length is > 0 and <= 8 && f.Key.All(char.IsAsciiLetterUpper)).Take(TrafficStats.MaxFlags)
            .ToDictionary(f => f.Key, f => Math.Min(f.Value, total));
        edge.Flags.Clear();
        edge.Flags.Add(flags);
    }

    private static AvoidedEndpointReport Limit(AvoidedEndpointReport avoided) => new()
    {
        Service = avoided.Service,
        Datacenter = DisplayText.Of(avoided.Datacenter),
        Id = DisplayText.Of(avoided.Id, MaxPath),
        Reason = DisplayText.Of(avoided.Reason),
    };

    private static void Limit(CallReport call)
    {
        (call.Allowed, call.Denied) = (Math.Min(call.Allowed, MaxCount), Math.Min(call.Denied, MaxCount));
        call.Open = Math.Min(call.Open, MaxCount);
        if (call.Method.Length > MaxMethod || call.Method.AsSpan().ContainsAnyExceptInRange('!', '~'))
            call.Method = "";
        if (call.Path.Length > MaxPath)
        {
            var prefix = call.Path[..(char.IsHighSurrogate(call.Path[MaxPath - 1]) ? MaxPath - 1 : MaxPath)];
            (call.Path, call.Prefix) = (CallSet.Covers(prefix, call.Path) ? prefix : "/", true);
        }
    }

    private static void Truncate<T>(IList<T> list, int count)
    {
        while (list.Count > count)
            list.RemoveAt(list.Count - 1);
    }
}
