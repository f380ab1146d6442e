using Konsul.Mesh.Settings.Tests.Vocabulary;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Cell;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Instance;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Outcome;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Request;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Row;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Step;

namespace Konsul.Mesh.Settings.Tests.Rows;

/// <summary>Rows for blocks that several kinds have.</summary>
internal static class SharedRows
{
    public const string Idp = "jwt-provider idp Audiences: ['*'], JSONWebKeySet.Local.JWKS: $jwksBase64;";
    public const string RoundRobin = "service-resolver api LoadBalancer.Policy: round_robin;";

    /// <summary>The subset light of alt has only <see cref="LightAlt"/>.</summary>
    public const string AltSubset =
        "service-resolver alt LoadBalancer.Policy: round_robin, Subsets.light.Filter: 'Service.Meta.id == light';";

    // Why a row checks the configuration instead of traffic.
    public const string NeedsBlackHole = "a connection on loopback succeeds or fails at once";
    public const string NeedsCapture = "capturing traffic needs root and a network namespace";
    public const string NeedsLoad = "the effect is statistical, over many calls or instances";
    public const string NeedsClock = "only the timing of events changes";

    /// <summary>A proxy could not pass the call on, in the terms of any protocol.</summary>
    public static Outcome Refused { get; } = Status(503).Or(ConnectionClosed);

    /// <summary>An intention denied the call, in the terms of any protocol.</summary>
    public static Outcome Denied { get; } = Status(403).Or(ConnectionClosed);

    public static Outcome TokenRejected { get; } = Status(401).Or(Status(403));

    public static Request CallAsAdmin { get; } = Call("/?access_token=$adminToken");

    public static Request CallAsGuest { get; } = Call("/?access_token=$guestToken");

    /// <summary>Each row makes a call that its fields match, and then one that they miss and so leave alone.</summary>
    /// <param name="expectMatch">What happens to the call that matches.</param>
    public static IEnumerable<Row> PathMatches(Func<Request, Step> expectMatch) =>
    [
        GivenHttp("!tested PathExact: /p").Then(expectMatch(Call("/p")), Call("/p/q").Reaches(FirstApi)),
        GivenHttp("!tested PathPrefix: /p").Then(expectMatch(Call("/p/q")), Call("/q").Reaches(FirstApi)),
        GivenHttp("!tested PathRegex: /p.").Then(expectMatch(Call("/pq")), Call("/pqr").Reaches(FirstApi)),
    ];

    /// <inheritdoc cref="PathMatches"/>
    public static IEnumerable<Row> RequestMatches(Func<Request, Step> expectMatch) =>
    [
        .. PathMatches(expectMatch),
        GivenHttp("!tested Methods: [POST]").Then(expectMatch(Call().WithMethod("POST")), Call().WithMethod("PUT").Reaches(FirstApi)),
        .. Within("Header: [{...}]",
        [
            GivenHttp("!tested Name: k, !tested Present: true, !tested Invert: true")
                .Then(expectMatch(Call()), Call().WithHeader("k", "v").Reaches(FirstApi)),
            GivenHttp("Name: k, !tested Exact: v, !tested IgnoreCase: true")
                .Then(expectMatch(Call().WithHeader("k", "V")), Call().WithHeader("k", "vv").Reaches(FirstApi)),
            GivenHttp("Name: k, !tested Prefix: v")
                .Then(expectMatch(Call().WithHeader("k", "vw")), Call().WithHeader("k", "wv").Reaches(FirstApi)),
            GivenHttp("Name: k, !tested Suffix: v")
                .Then(expectMatch(Call().WithHeader("k", "wv")), Call().WithHeader("k", "vw").Reaches(FirstApi)),
            GivenHttp("Name: k, !tested Regex: v.")
                .Then(expectMatch(Call().WithHeader("k", "vw")), Call().WithHeader("k", "vww").Reaches(FirstApi)),
            GivenHttp("!tested Name: ':authority', !tested Contains: one")
                .Then(expectMatch(Call().WithHost("api.ingress.one")), Call().WithHost("api.ingress.two").Reaches(FirstApi)),
            Warns("Name: k, Regex: v, !tested IgnoreCase: true"),
        ]),
    ];

    /// <summary>An app responds with the header <c>k: old</c>, and repeats each request header with the prefix <c>seen-</c>.</summary>
    public static IEnumerable<Row> HeaderEdits() =>
    [
        GivenHttp("RequestHeaders: {!tested Add: {p: 'n'}, !tested Set: {q: 'n'}, !tested Remove: [r]}")
            .Then(Call().WithHeader("p", "o").WithHeader("q", "o").WithHeader("r", "o")
                .Reaches(FirstApi, AppSeesHeaderValues("p", "o", "n"), AppSeesHeader("q", "n"), AppSeesNoHeader("r"))),
        GivenHttp("ResponseHeaders: {!tested Add: {k: 'n'}, !tested Set: {seen-q: 'n'}, !tested Remove: [seen-r]}")
            .Then(Call().WithHeader("q", "o").WithHeader("r", "o")
                .Reaches(FirstApi, ResponseHeaderValues("k", "old", "n"), ResponseHeader("seen-q", "n"), NoResponseHeader("seen-r"))),
        GivenHttp("!tested RequestHeaders.Set: {p: '%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%', q: '%REQ(r)%', r: '%REQ(s)%'}")
            .Then(Call().WithHeader("r", "%PROTOCOL%")
                .Reaches(FirstApi, AppSeesHeader("p", "127.0.0.1"), AppSeesHeader("q", "%PROTOCOL%"), AppSeesNoHeader("r"))),
        GivenHttp("!tested ResponseHeaders.Set.seen-q: '%REQ(:path)%'").Then(Call("/x").Reaches(FirstApi, ResponseHeader("seen-q", "/x"))),
        Warns("!tested RequestHeaders.Set.Connection: close, !tested ResponseHeaders.Remove: [Content-Length]"),
    ];

    public static Row RequiresJwt() =>
        GivenHttp("JWT.Providers: [{!tested Name: idp, !tested VerifyClaims: [{Path: [role], Value: admin}]}]")
            .Then(CallAsAdmin.Reaches(FirstApi), CallAsGuest.Gets(TokenRejected), Call().Gets(TokenRejected));

    public static IEnumerable<Row> OpenCallLimits() =>
    [
        Given("!tested MaxConnections: 1").WarnsIn(Cell.Grpc).NotIn(Http1)
            .Then(Call().HeldOpen().Reaches(FirstApi), Call().Gets(ConnectionClosed)),
        GivenHttp("!tested MaxConcurrentRequests: 1").Then(Call().HeldOpen().Reaches(FirstApi), Call().Gets(Status(503))),
    ];

    public static IEnumerable<Row> Limits() =>
    [
        .. OpenCallLimits(),
        GivenHttp("!tested MaxPendingRequests: 7").ThenConfigures(mesh => mesh.Upstream.Limits.MaxPendingRequests == 7, NeedsBlackHole),
    ];

    /// <summary>For a template with <see cref="RoundRobin"/>.</summary>
    public static IEnumerable<Row> Outliers() => Within("PassiveHealthCheck: {...}",
    [
        Given("!tested MaxFailures: 1").WithInstances(FirstApi, SecondApi)
            .Then(Calls(4).FailingAt(FirstApi).WithAnyResult(), Calls(4).AllReach(SecondApi)),
        Given("MaxFailures: 1, !tested EnforcingConsecutive5xx: 0").WithInstances(FirstApi, SecondApi)
            .Then(Calls(4).FailingAt(FirstApi).WithAnyResult(), Calls(4).AtLeastOneGets(ServedBy(FirstApi))),
        GivenHttp("!tested MaxGatewayFailures: 1").WithInstances(FirstApi, SecondApi)
            .Then(Calls(4).FailingAt(FirstApi).WithAnyResult(), Calls(4).AllReach(SecondApi)),
        Given("MaxFailures: 1, !tested MaxEjectionPercent: 34").WithInstances(FirstApi, SecondApi, ThirdApi).Then(
            Calls(6).FailingAt(FirstApi).WithAnyResult(),
            Calls(4).FailingAt(SecondApi).WithAnyResult(),
            Calls(4).AtLeastOneGets(ServedBy(SecondApi))),
        Given("!tested Interval: 7s, !tested BaseEjectionTime: 8s")
            .ThenConfigures(mesh => mesh.Balanced.OutlierDetection is { Interval.Seconds: 7, BaseEjectionTime.Seconds: 8 }, NeedsClock),
        Given("!tested FailurePercent: 7, !tested MinSuccessPercent: 8")
            .ThenConfigures(mesh => mesh.Balanced.OutlierDetection is { FailurePercent: 7, WindowSuccessPercent: 8 }, NeedsLoad),
    ]);

    /// <summary>The default mode of a cell is local.</summary>
    public static Row BypassesGateways() =>
        Given("!tested MeshGateway.Mode: remote").NotIn(Local | External).Then(RemoveLocalMeshGateway, Call().Reaches(FirstApi));
}
