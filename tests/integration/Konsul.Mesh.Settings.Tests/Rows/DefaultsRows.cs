using Konsul.Mesh.Settings.Tests.Vocabulary;
using static Konsul.Mesh.Settings.Tests.Rows.SharedRows;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Cell;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Instance;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Outcome;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Request;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Row;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Step;

namespace Konsul.Mesh.Settings.Tests.Rows;

/// <summary>proxy-defaults, service-defaults without its upstream settings and rate limits, and mesh.</summary>
internal static class DefaultsRows
{
    private const string Permissive = "mesh mesh AllowEnablingPermissiveMutualTLS: true;";

    public static IEnumerable<Row> All() =>
    [
        .. Within(Permissive + "proxy-defaults global ...", Inbound(), notIn: AnyExternal),
        .. Within(Permissive + "service-defaults api ...", Inbound().Select(row => row.WarnsIn(AnyExternal))),
        .. Within("proxy-defaults global ...", [.. Common(), Capture(), .. ProxyDefaults()]),
        .. Within("service-defaults web ...", [Capture()]),
        .. Within("service-defaults api ...", [.. Common(), .. ServiceDefaults()]),
        .. Within("mesh mesh ...", MeshWide()),
        Warns("service-defaults web !tested MaxInboundConnections: 1, !tested Mode: transparent").NotIn(Sidecar),
        Warns(Permissive + "service-defaults api Mode: direct, !tested MutualTLSMode: permissive"),
    ];

    private static IEnumerable<Row> Inbound() =>
    [
        Given("!tested MutualTLSMode: permissive").ThenConfigures(mesh => mesh.Destination.Inbound!.IsPermissive, NeedsCapture),
        Given("Expose.Paths: [{!tested ListenerPort: $sparePort, !tested Path: /p, !tested LocalPathPort: $lightAltHttpPort}]")
            .NotIn(Cell.Grpc | Tcp)
            .Then(Call("/p").ToSparePort().Reaches(LightAlt), Call("/q").ToSparePort().Gets(Status(404))),
        Given("Expose.Paths: [{ListenerPort: $sparePort, Path: /p, LocalPathPort: $lightAltGrpcPort, !tested Protocol: http2}]")
            .NotIn(Cell.Grpc | Tcp | LibraryApp)
            .Then(Call("/p").ToSparePort().Reaches(LightAlt)),
    ];

    private static Row Capture() =>
        Given("!tested Mode: transparent, !tested TransparentProxy.OutboundListenerPort: 7").NotIn(Ingress)
            .ThenConfigures(mesh => mesh.Caller.Inbound!.Capture?.Port == 7, NeedsCapture);

    private static IEnumerable<Row> Common() =>
    [
        Given("!tested TransparentProxy.DialedDirectly: true").NotIn(Ingress | AnyRemote | External)
            .ThenConfigures(mesh => mesh.Caller.Endpoints[mesh.Upstream.Name][0].DirectPort >= 1024, NeedsCapture),
        Warns("!tested Expose: {Checks: true, Paths: [{Path: /p}]}"),
        Warns("!tested EnvoyExtensions: [{Name: builtin/otel-access-logging, Arguments.k: v, ConsulVersion: v, EnvoyVersion: v}]"),
        Warns("!tested EnvoyExtensions: [{Name: builtin/lua, Required: true}]"),
    ];

    private static IEnumerable<Row> ProxyDefaults() =>
    [
        Given("!tested Config.protocol: tcp").NotIn(Http1 | Cell.Grpc | Ingress).Then(Call().Reaches(FirstApi)),
        Given("!tested Config.local_request_timeout_ms: 20").NotIn(Tcp | AnyExternal).Then(Call().HangingAt(FirstApi).Gets(Status(504))),
        Given("!tested ConcurrencyLimit: auto").NotIn(Tcp | AnyExternal)
            .ThenConfigures(mesh => mesh.Destination.Inbound!.FindsConcurrencyLimit, NeedsLoad),
        Given("!tested MeshGateway.Mode: local").NotIn(Local | External)
            .Then(Call().Reaches(FirstApi), RemoveLocalMeshGateway, Call().Gets(Refused)),
        Given($"!tested PrioritizeByLocality.Mode: failover; {RoundRobin} mesh mesh").WithInstances(FirstApi, SecondApi)
            .Then(Calls(150).GetBetween(0, 70, ServedBy(SecondApi), otherwise: ServedBy(FirstApi))),
        Warns("!tested Config.envoy_stats_tags: t, !tested FailoverPolicy: {Mode: order-by-locality, Regions: [r]}"),
        Warns("!tested AccessLogs: {Type: stderr, TextFormat: t}"),
        .. Within("AccessLogs: {..., Type: file, Path: $logFile}",
        [
            Given("""Enabled: true, !tested JSONFormat: '{"k":"%INSTANCE_ID%"}'""")
                .ThenEventually(Call().Reaches(FirstApi), AccessLogContains("\"k\":\"web\"")),
            Warns("Enabled: true, !tested DisableListenerLogs: true"),
        ]),
        Given("AccessLogs: {!tested Enabled: true, !tested Type: file, !tested Path: $logFile, !tested TextFormat: %INSTANCE_ID%}")
            .ThenEventually(Call().Reaches(FirstApi), AccessLogHasLine("web"), AccessLogHasLine(FirstApi.Id, "egress")),

        // Each mesh gateway is named after its datacenter.
        Given("!tested AccessLogs: {Enabled: true, Type: file, Path: $logFile, TextFormat: %INSTANCE_ID%}").NotIn(Local | External)
            .ThenEventually(Call().WithAnyResult(), RemoveCallersProxy, AccessLogHasLine("dc1"), AccessLogHasLine("dc2")),
    ];

    private static IEnumerable<Row> ServiceDefaults() =>
    [
        BypassesGateways(),
        Given("!tested Protocol: tcp; proxy-defaults global Config.protocol: http").NotIn(Http1 | Cell.Grpc).Then(Call().Reaches(FirstApi)),
        Given("!tested Protocol: http2").WithAppsSpeaking("grpc").NotIn(Cell.Grpc | Tcp | Ingress).Then(Call().Reaches(FirstApi)),
        Given("!tested Protocol: http2; ingress-gateway web Listeners: [{Protocol: http2}]").WithAppsSpeaking("grpc")
            .NotIn(Cell.Grpc | Tcp | Sidecar)
            .Then(Call().Reaches(FirstApi)),
        GivenHttp("!tested LocalRequestTimeoutMs: 20").WarnsIn(AnyExternal).Then(Call().HangingAt(FirstApi).Gets(Status(504))),
        Given("!tested MaxInboundConnections: 1").WarnsIn(AnyExternal).Then(OccupyAConnectionOf(FirstApi), Call().Gets(Refused)),
        GivenHttp("!tested ConcurrencyLimit: 4, !tested CallerPriority: [web]").WarnsIn(AnyExternal)
            .ThenConfigures(mesh => mesh.Destination.Inbound is { ConcurrencyLimit: 4, CallerPriority: ["web"] }, NeedsLoad),
        Warns("!tested CallerPriority: [web]"),
        Given("!tested LocalConnectTimeoutMs: 7").WarnsIn(AnyExternal)
            .ThenConfigures(mesh => mesh.Destination.Inbound!.ConnectTimeout.Milliseconds == 7, NeedsBlackHole),
        Given("!tested ExternalSNI: site.test").NotIn(AnyRemote | External)
            .ThenConfigures(mesh => mesh.Upstream.Sni == "site.test", because: "the peer that reads it is not a Konsul proxy"),
        Warns("ExternalSNI: site.test, !tested MeshGateway.Mode: local").NotIn(AnyRemote),
        Warns("!tested BalanceInboundConnections: exact_balance, Mode: direct, !tested TransparentProxy.OutboundListenerPort: 7"),
        Given("Protocol: $protocol; service-defaults pay !tested Destination: {Addresses: [site.test], Port: 443};"
                + "terminating-gateway out Services: [{Name: pay}]; service-defaults web Mode: transparent")
            .NotIn(Ingress)
            .ThenConfigures(
                mesh => mesh.Caller.Inbound!.Capture!.Destinations is [{ Destination: { Port: 443, Addresses: ["site.test"] } }],
                NeedsCapture),
    ];

    private static IEnumerable<Row> MeshWide() =>
    [
        Given("!tested AllowEnablingPermissiveMutualTLS: true; service-defaults api MutualTLSMode: permissive").NotIn(AnyExternal)
            .ThenConfigures(mesh => mesh.Destination.Inbound!.IsPermissive, NeedsCapture),
        Given("!tested TransparentProxy.MeshDestinationsOnly: true; service-defaults web Mode: transparent").NotIn(Ingress)
            .ThenConfigures(mesh => mesh.Caller.Inbound!.Capture!.MeshOnly, NeedsCapture),
        Given("!tested TransparentProxy.MeshDestinationsOnlyNamespaces: [default]; service-defaults web Mode: transparent").NotIn(Ingress)
            .ThenConfigures(mesh => mesh.Caller.Inbound!.Capture!.MeshOnly, NeedsCapture),
        Warns("TransparentProxy: {MeshDestinationsOnly: true, !tested MeshDestinationsOnlyNamespaces: [default]}"),
        Given("!tested TransparentProxy.SharedDestinationNamespaces: [shop]; service-defaults web Mode: transparent;"
                + "service-defaults pay Namespace: shop, Destination: {Addresses: [site.test], Port: 443};"
                + "terminating-gateway out Services: [{Name: pay, Namespace: shop}]")
            .NotIn(Ingress)
            .ThenConfigures(mesh => mesh.Caller.Inbound!.Capture!.Destinations.Length == 1, NeedsCapture),
        .. Within("HTTP.Incoming.RequestNormalization: {...}",
        [
            Given("!tested InsecureDisablePathNormalization: true").Then(Call("/p/../q").Reaches(FirstApi, AppSeesTarget("/p/../q"))),
            Given("!tested MergeSlashes: true, !tested PathWithEscapedSlashesAction: UNESCAPE_AND_FORWARD")
                .Then(Call("/p//q%2Fr").Reaches(FirstApi, AppSeesTarget("/p/q/r"))),
            Given("!tested HeadersWithUnderscoresAction: DROP_HEADER")
                .Then(Call().WithHeader("k_k", "v").Reaches(FirstApi, AppSeesNoHeader("k_k"))),
        ], notIn: Tcp),
        .. Within("TLS.Incoming: {...}", Tls()),
        .. Within("TLS.Outgoing: {...}", Tls()),
        Warns("!tested ValidateClusters: true"),
        Warns("!tested HTTP.SanitizeXForwardedClientCert: true"),
    ];

    private static IEnumerable<Row> Tls() =>
    [
        Warns("!tested TLSMinVersion: TLSv1_2, !tested CipherSuites: [TLS_X]"),
        Warns("!tested TLSMaxVersion: TLSv1_2"),
    ];
}
