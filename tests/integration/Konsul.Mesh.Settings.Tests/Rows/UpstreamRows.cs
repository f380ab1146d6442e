using Konsul.Mesh.Settings.Tests.Vocabulary;
using static Konsul.Mesh.Settings.Tests.Rows.SharedRows;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Cell;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Instance;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Outcome;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Request;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Row;

namespace Konsul.Mesh.Settings.Tests.Rows;

/// <summary>UpstreamConfig in service-defaults. The instances of an external service are checked by its gateway.</summary>
internal static class UpstreamRows
{
    public static IEnumerable<Row> All() =>
    [
        .. Within("service-defaults web UpstreamConfig.Overrides: [{Name: api, ...}]", OfCaller()),
        .. Within("service-defaults web UpstreamConfig.Defaults: {...}", OfCaller().Select(WithoutProtocolWarning)),
        .. Within(RoundRobin + "service-defaults $balancingProxy UpstreamConfig.Overrides: [{Name: api, ...}]", OfBalancingProxy()),
        .. Within(RoundRobin + "service-defaults $balancingProxy UpstreamConfig.Defaults: {...}",
            OfBalancingProxy().Select(WithoutProtocolWarning)),
        .. Within("service-defaults egress UpstreamConfig.Overrides: [{Name: api, Limits: {...}}]",
            OpenCallLimits(), notIn: Local | Remote),
        Given("service-defaults web UpstreamConfig.Overrides: [{!tested Name: api, Limits.MaxConcurrentRequests: 0}]").NotIn(Tcp)
            .Then(Call().Gets(Status(503))),
        Warns("service-defaults web UpstreamConfig.Defaults: {!tested Name: api}"),
        Warns("service-defaults egress !tested UpstreamConfig.Defaults: {Protocol: tcp, MeshGateway.Mode: local}").NotIn(Local | Remote),
    ];

    /// <summary>Defaults also cover upstreams of other protocols, so they get no warning about one.</summary>
    private static Row WithoutProtocolWarning(Row row) => row.WarningCells is Tcp or Cell.Grpc ? row.NotIn(row.WarningCells) : row;

    private static IEnumerable<Row> OfCaller() =>
    [
        BypassesGateways(),
        Given("!tested Protocol: tcp, Limits.MaxConnections: 0").WarnsIn(Ingress).NotIn(Tcp).Then(Call().Gets(ConnectionClosed)),
        .. Within("Limits: {...}",
        [
            .. Limits(),
            Given("!tested MaxConnections: 0").NotIn(Cell.Grpc | Tcp).Then(
                Call().Reaches(FirstApi),
                Call().WithHeader("connection", "upgrade").WithHeader("upgrade", "websocket").Gets(Status(503))),
            GivenHttp("!tested MaxPendingRequests: 0").Then(Call().Gets(Status(503))),
            GivenHttp("!tested AdaptiveConcurrency: true").ThenConfigures(mesh => mesh.Upstream.Limits.AdaptiveConcurrency, NeedsLoad),
        ]),
        Warns("!tested EnvoyListenerJSON: j"),
        Warns("!tested EnvoyClusterJSON: j"),
        Warns("!tested BalanceOutboundConnections: exact_balance"),
    ];

    private static IEnumerable<Row> OfBalancingProxy() =>
    [
        .. Outliers(),
        Given("!tested ConnectTimeoutMs: 7").ThenConfigures(mesh => mesh.Balanced.ConnectTimeout.Milliseconds == 7, NeedsBlackHole),

        // The first instance fails a health check that mentions "sick".
        .. Within("HealthCheck: {..., Interval: 100ms, UnhealthyThreshold: 1}",
        [
            Given("!tested Type: http, !tested Path: /sick").WithInstances(FirstApi, SecondApi).NotIn(Tcp)
                .ThenEventually(Calls(4).AllReach(SecondApi)),
            Given("Type: grpc, !tested Service: sick").WithInstances(FirstApi, SecondApi).NotIn(Http1 | Tcp)
                .ThenEventually(Calls(4).AllReach(SecondApi)),
            Warns("Type: tcp, !tested Service: s, !tested Path: p"),
        ]),
        Given("HealthCheck: {Type: tcp, !tested Interval: 6s, !tested Timeout: 7s, "
                + "!tested HealthyThreshold: 8, !tested UnhealthyThreshold: 9}")
            .ThenConfigures(
                mesh => mesh.Balanced.HealthCheck is
                    { Interval.Seconds: 6, Timeout.Seconds: 7, HealthyThreshold: 8, UnhealthyThreshold: 9 },
                NeedsClock),
    ];
}
