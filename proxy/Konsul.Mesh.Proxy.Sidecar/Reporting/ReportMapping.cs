using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Traffic;
using Konsul.Mesh.Telemetry.Conditions;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Proxy.Sidecar.Reporting;

/// <summary>Maps between the engine's types and traffic.proto.</summary>
internal static class ReportMapping
{
    public static ProxyStatus Status(ProxyEngine engine, string version, DateTimeOffset now) => new()
    {
        Version = version,
        SentAtMs = now.ToUnixTimeMilliseconds(),
        CertificateExpiryMs = engine.CertificateExpiry?.ToUnixTimeMilliseconds() ?? 0,
        AppError = engine.AppError,
        CertificateErrors = { engine.CertificateErrors },
        Avoided = { engine.FindAvoidedEndpoints().Select(ToWire) },
        MemoryShortage = engine.MemoryShortage is var (limit, dropped)
            ? new MemoryShortageStatus { LimitBytes = (ulong)limit, Dropped = (ulong)dropped }
            : null,
        Redis = engine.RateLimits.RedisStatus is var (address, error, latency)
            ? new RedisStatus { Address = address, Error = Redactor.Redact(error), LatencyUs = (uint)latency.TotalMicroseconds }
            : null,
    };

    public static ReportedCondition ToWire(LastingCondition condition) =>
        new() { Name = condition.Name, IsError = condition.IsError, Message = condition.Message, Fix = condition.Fix };

    public static TrafficInterval ToWire(CollectedTraffic traffic) => new()
    {
        Edges = { traffic.Edges.Select(edge => ToWire(edge.Key, edge.Value)) },
        Dropped = (ulong)traffic.Dropped,
        Unrouted = (ulong)traffic.Unrouted,
        IncludesBreakdowns = true,
        IncludesOutcomes = true,
    };

    public static RateLimitsReport ToWire(LimitsDescription limits) =>
        new() { Redis = limits.Redis, RedisMs = limits.RedisMilliseconds, Limits = { limits.Limits.Select(ToWire) } };

    public static TapEvent ToWire(TapRecord record)
    {
        var wire = new TapEvent
        {
            Tap = record.Tap,
            StartedAtMs = record.Start.ToUnixTimeMilliseconds(),
            Inbound = record.Edge.IsInbound,
            Source = record.Edge.Source,
            Destination = record.Edge.Destination,
            Protocol = ProtocolMapping.ToWire(record.Edge.Protocol),
            Method = record.Method,
            Path = record.Path,
            Status = (uint)record.Status,
            Flag = record.Flag == ResponseFlag.None ? "" : record.Flag.ToString(),
            DurationUs = (ulong)record.Duration.TotalMicroseconds,
            RequestBytes = (ulong)record.RequestBytes,
            ResponseBytes = (ulong)record.ResponseBytes,
            Upstream = record.Upstream,
            TraceId = record.TraceId,
            Headers = { record.Headers.ToDictionary() },
            Skipped = (ulong)record.Skipped,
        };
        if (record.GrpcStatus is { } status)
        {
            wire.GrpcStatus = (uint)status;
        }

        return wire;
    }

    public static TapFilter ToFilter(TapRequest tap) => new(tap.Id)
    {
        Source = tap.Source,
        Destination = tap.Destination,
        Method = tap.Method,
        PathPrefix = tap.PathPrefix,
        MinStatus = tap.MinStatus,
        MaxPerSecond = tap.MaxPerSecond,
        IncludesHeaders = tap.Headers,
    };

    private static AvoidedEndpointReport ToWire(AvoidedEndpoint endpoint) =>
        new() { Service = endpoint.Service, Datacenter = endpoint.Datacenter, Id = endpoint.Id, Reason = endpoint.Reason };

    private static TurnReport? TurnsOf(EdgeStats stats)
    {
        var used = stats.Turns.Index().Where(bucket => bucket.Item > 0);
        var counts = used.ToDictionary(bucket => (uint)bucket.Index, bucket => (ulong)bucket.Item);
        return counts.Count == 0 && stats.Waiting == 0 ? null : new TurnReport
        {
            Counts = { counts },
            Waiting = (ulong)stats.Waiting,
            OldestWaitMs = (ulong)stats.OldestWait.TotalMilliseconds,
        };
    }

    private static LimitReport ToWire(LimitDescription limit) => new()
    {
        Service = limit.Service,
        Name = limit.Limit,
        Mode = limit.Mode,
        PerSecond = limit.PerSecond,
        Burst = limit.Burst,
        Instances = limit.Instances,
        Keys = limit.Keys,
        Allowed = limit.Allowed,
        Limited = limit.Limited,
        Delayed = limit.Delayed,
        Over = limit.Over,
        Fallbacks = limit.Fallbacks,
        Top = { limit.Top.Select(top => new LimitedKeyReport { Key = { top.Key }, Refused = top.Refused }) },
    };

    private static EdgeReport ToWire(EdgeKey key, EdgeStats stats) => new(Counts(stats))
    {
        Inbound = key.IsInbound,
        Source = key.Source,
        Destination = key.Destination,
        Datacenter = key.Datacenter,
        Subset = key.Subset,
        Protocol = ProtocolMapping.ToWire(key.Protocol),
        Turns = TurnsOf(stats),
        Calls = { stats.Calls.Select(ToWire) },
        Breakdown =
        {
            Rows(Dimension.Route, stats.Routes), Rows(Dimension.Status, stats.Statuses), Rows(Dimension.Instance, stats.Instances),
        },
    };

    private static IEnumerable<BreakdownRow> Rows(Dimension dimension, IEnumerable<KeyValuePair<string, EdgeStats>> rows) =>
        rows.Select(row => new BreakdownRow { Dimension = dimension, Key = row.Key, Counts = Counts(row.Value) });

    private static EdgeReport Counts(EdgeStats stats) => new()
    {
        Requests = (ulong)stats.Requests,
        Errors = (ulong)stats.Errors,
        ClientErrors = (ulong)stats.ClientErrors,
        Denied = (ulong)stats.Denied,
        Latency = { stats.Latency.Reverse().SkipWhile(count => count == 0).Reverse().Select(count => (ulong)count) },
        Connections = (ulong)stats.Connections,
        Open = (ulong)stats.Open,
        RequestBytes = (ulong)stats.RequestBytes,
        ResponseBytes = (ulong)stats.ResponseBytes,
        Flags = { stats.Flags.ToDictionary(f => f.Flag.ToString(), f => (ulong)f.Count) },
        Outcomes = stats.Outcomes == default ? null : ToWire(stats.Outcomes),
    };

    private static OutcomeReport ToWire(RequestOutcomes outcomes) => new()
    {
        Overdue = (ulong)outcomes.Overdue,
        Late = (ulong)outcomes.Late,
        LateErrors = (ulong)outcomes.LateErrors,
        Unanswered = (ulong)outcomes.Unanswered,
        Unfinished = (ulong)outcomes.Unfinished,
        Retried = (ulong)outcomes.Retried,
        Redirects = (ulong)outcomes.Redirects,
        Abandoned = (ulong)outcomes.Abandoned,
        AbandonedLate = (ulong)outcomes.AbandonedLate,
        IdleTimeouts = (ulong)outcomes.IdleTimeouts,
        LateStreams = (ulong)outcomes.LateStreams,
        Relayed = (ulong)outcomes.Relayed,
        Cut = (ulong)outcomes.Cut,
    };

    private static CallReport ToWire(CallCount call) => new()
    {
        Method = call.Method,
        Path = call.Path,
        Prefix = call.IsPrefix,
        Allowed = (ulong)call.Allowed,
        Denied = (ulong)call.Denied,
        Open = (ulong)call.Open,
    };
}
