using Konsul.Mesh.Settings.Tests.Harness;
using static Konsul.Mesh.Settings.Tests.Harness.Cell;
using static Konsul.Mesh.Settings.Tests.Harness.Row;
using static Konsul.Mesh.Settings.Tests.Rows.SharedRows;

namespace Konsul.Mesh.Settings.Tests.Rows;

/// <summary>UpstreamConfig in service-defaults. The instances of an external service are checked by its gateway.</summary>
internal static class UpstreamRows
{
    public static IEnumerable<Row> All() =>
    [
        .. In("service-defaults web UpstreamConfig.Overrides: [{Name: api, ...}]", OfCaller()),

        // Defaults also cover upstreams of other protocols, so they get no warning about one.
        .. In("service-defaults web UpstreamConfig.Defaults: {...}", OfCaller().Select(AnyProtocol)),
        .. In(RoundRobin + "service-defaults $picker UpstreamConfig.Overrides: [{Name: api, ...}]", OfPicker()),
        .. In(RoundRobin + "service-defaults $picker UpstreamConfig.Defaults: {...}", OfPicker().Select(AnyProtocol)),
        .. In("service-defaults egress UpstreamConfig.Overrides: [{Name: api, Limits: {...}}]", Limits().Take(2), except: Local | Remote),
        L7("service-defaults web UpstreamConfig.Overrides: [{+Name: api, Limits.MaxConcurrentRequests: 0}]", "/", "503")
            with { Except = Tcp },
        Warns("service-defaults web UpstreamConfig.Defaults: {+Name: api}"),
        Warns("service-defaults egress +UpstreamConfig.Defaults: {Protocol: tcp, MeshGateway.Mode: local}")
            with { Except = Local | Remote },
    ];

    private static Row AnyProtocol(Row row) => row.Inert is Tcp or Cell.Grpc ? row with { Except = row.Except | row.Inert } : row;

    private static IEnumerable<Row> OfCaller() =>
    [
        BypassesGateways(),
        new("+Protocol: tcp, Limits.MaxConnections: 0", "/", "closed") { Inert = Ingress, Except = Tcp },
        .. In("Limits: {...}",
        [
            .. Limits(),
            new("+MaxConnections: 0", "/; connection=upgrade upgrade=websocket", "a 503") { Except = Cell.Grpc | Tcp },
            L7("+MaxPendingRequests: 0", "/", "503"),
            Configures("+AdaptiveConcurrency: true", m => m.Upstream.Limits.AdaptiveConcurrency, "True", NeedsLoad) with { Inert = Tcp },
        ]),
        Warns("+EnvoyListenerJSON: j"),
        Warns("+EnvoyClusterJSON: j"),
        Warns("+BalanceOutboundConnections: exact_balance"),
    ];

    private static IEnumerable<Row> OfPicker() =>
    [
        .. Outliers(),
        Configures("+ConnectTimeoutMs: 7", m => m.Picked.ConnectTimeout.Milliseconds, "7", NeedsBlackHole),
        .. In("HealthCheck: {..., Interval: 100ms, UnhealthyThreshold: 1}",
        [
            new("+Type: http, +Path: /sick", "*4", "bbbb") { Instances = "ab", Polls = true, Except = Tcp },
            new("Type: grpc, +Service: sick", "*4", "bbbb") { Instances = "ab", Polls = true, Except = Http1 | Tcp },
            Warns("Type: tcp, +Service: s, +Path: p"),
        ]),
        Configures(
            "HealthCheck: {Type: tcp, +Interval: 6s, +Timeout: 7s, +HealthyThreshold: 8, +UnhealthyThreshold: 9}",
            m => m.Picked.HealthCheck is { } c ? (c.Interval.Seconds, c.Timeout.Seconds, c.HealthyThreshold, c.UnhealthyThreshold) : null,
            ".6, 7, 8, 9.", NeedsClock),
    ];
}
