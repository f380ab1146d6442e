using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Workloads;

namespace Konsul.Mesh.Bench.Report;

/// <summary>The goals for a pair's cost, relative to tuned HAProxy. A miss means a regression.</summary>
internal static class PairGoals
{
    private const string Pipeline = "konsul-pipeline";

    private static readonly Goal[] All =
    [
        .. Grpc("grpc-4x16", "unary gRPC, 4 connections x 16 streams", cpu: 0.82, p99: 0.84),
        .. Grpc("grpc-1x1", "unary gRPC, 1 connection x 1 stream", cpu: 1.08, p99: 1.61),
        .. Grpc("grpc-stream", "streaming gRPC, per message", cpu: 1.20, p99: 1.07),
        new("mix", "HTTP/1.1 mix: CPU", r => r.CpuRatio, Today(1.04)),
        new("mix", "HTTP/1.1 mix: on the fast path, outbound", r => r.OutboundPaths?.FastPercent, 99, IsPercent: true),
        new("mix", "HTTP/1.1 mix: on the fast path, inbound", r => r.InboundPaths?.FastPercent, 99, IsPercent: true),
        .. WorkloadCatalog.Components.Select(c => new Goal(c.Name, $"single load, {c.Name}: CPU", r => r.CpuRatio, Today(1.10))),
        new("get", "single load, get: CPU", r => r.CpuRatio, Today(1.03)),
        new("get", "single load, get, with a Unix socket to the app: CPU", r => r.CpuRatio, 0.7, KonsulPair.NameOnSocket),
        new("light", "200 calls per second: CPU", r => r.CpuRatio, Today(1.07)),
        new("large-headers", "12 KB of cookies and tokens: CPU", r => r.CpuRatio, Today(1.09)),
        new("64x34B", "single load, bare GET: CPU", r => r.CpuRatio, Today(1.28)),
        new("close", "a new connection per request: CPU", r => r.CpuRatio, Today(1.33)),
        new("incident", "30% retried, denied or limited: CPU", r => r.CpuRatio, Today(0.89)),
        new("ingress", "ingress and sidecar: CPU", r => r.CpuRatio, Today(1.31)),
        new("ingress", "ingress alone: CPU", r => r.OutboundCpuRatio, Today(1.39)),
        new("ingress-h2", "ingress and sidecar, HTTP/2 clients: CPU", r => r.CpuRatio, Today(1.09)),
        new("ingress-h2", "ingress alone, HTTP/2 clients: CPU", r => r.OutboundCpuRatio, Today(1.13)),
        new("gateway", "a Gateway to an app without a sidecar: CPU", r => r.OutboundCpuRatio, Today(1.08)),
        new("authorizer", "a Gateway with external authorization: CPU", r => r.OutboundCpuRatio, Today(1.05)),
        new("egress", "sidecar and terminating gateway: CPU", r => r.CpuRatio, Today(1.12)),
        new("websocket", "WebSocket, per message: CPU", r => r.CpuRatio, Today(1.06)),
        new("ingress", "Traefik alone: CPU", r => r.OutboundCpuRatio, null, "traefik"),
        new("ingress-h2", "Traefik alone, HTTP/2 clients: CPU", r => r.OutboundCpuRatio, null, "traefik"),
        new("get", "forced through YARP: CPU", r => r.CpuRatio, Today(2.46), Pipeline),
        new("64x34B", "forced through YARP, bare GET: CPU", r => r.CpuRatio, null, Pipeline),
    ];

    /// <summary>The CPU of the default pair under a load, against that of one of its own kind.</summary>
    private static readonly (string Name, string Load, string OtherLoad, string OtherPair, double Limit)[] AmongOwn =
    [
        ("upload of 32 KB, against no memory limit", "upload-32KB", "upload-32KB", KonsulPair.NameUnlimited, 1.1),
        ("upload of 256 KB, against no memory limit", "upload-256KB", "upload-256KB", KonsulPair.NameUnlimited, 1.1),
        ("download of 1 MB, against no memory limit", "download-1MB", "download-1MB", KonsulPair.NameUnlimited, 1.1),
        ("HTTP/1.0, against HTTP/1.1 on a new connection", "http1.0", "close", "konsul", 1.3),
        ("a header in UTF-8, against none", "utf8", "get", "konsul", 1.3),
        ("80 headers, against 60", "80-headers", "60-headers", "konsul", 1.5),
    ];

    /// <summary>A row for each goal whose loads were measured.</summary>
    public static IEnumerable<GoalRow> Of(IReadOnlyList<ReportRow> rows) => AgainstHaProxy(rows).Concat(
        from goal in AmongOwn
        from row in rows.Where(r => r.Load == goal.Load && r.Pair == "konsul")
        from other in rows.Where(r => r.Load == goal.OtherLoad && r.Pair == goal.OtherPair)
        select new GoalRow($"{goal.Name}: CPU", Spread.Of([row.CpuPerRequest.Median / other.CpuPerRequest.Median]), goal.Limit));

    private static IEnumerable<GoalRow> AgainstHaProxy(IReadOnlyList<ReportRow> rows) =>
        from goal in All
        from row in rows
        where row.Load == goal.Load && row.Pair == goal.Pair
        let value = goal.Value(row)
        where value is not null
        select new GoalRow(goal.Name, value, goal.Limit, IsMinimum: goal.IsPercent, goal.IsPercent ? "%" : "");

    /// <summary>The goal for a ratio that has been measured, with room for the noise between two runs.</summary>
    private static double Today(double ratio) => Math.Round(ratio + 0.15, 2);

    private static Goal[] Grpc(string load, string name, double cpu, double p99) =>
        [new(load, $"{name}: CPU", r => r.CpuRatio, Today(cpu)), new(load, $"{name}: p99", r => r.P99Ratio, Today(p99))];

    private sealed record Goal(
        string Load, string Name, Func<ReportRow, Spread?> Value, double? Limit, string Pair = "konsul", bool IsPercent = false);
}
