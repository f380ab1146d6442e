using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Settings.Tests.Vocabulary;
using static Konsul.Mesh.Settings.Tests.Rows.SharedRows;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Cell;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Instance;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Outcome;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Request;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Row;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Step;

namespace Konsul.Mesh.Settings.Tests.Rows;

/// <summary>service-router and service-splitter.</summary>
internal static class RouterRows
{
    private const string AllowOrigin = "access-control-allow-origin";

    /// <summary>gRPC has no redirects, so its status is UNKNOWN.</summary>
    private static Outcome Redirected => Status(302).Or(ResponseHeader("grpc-status", "2"));

    public static IEnumerable<Row> All() =>
    [
        .. Within("service-router api Routes: [{Match.HTTP: {...}, Destination.Service: alt}]", MatchesThatLeadToAlt()),
        .. Within(AltSubset + RoundRobin + "service-router api Routes: [{Match.HTTP.PathPrefix: /, Destination: {...}}]",
            [ToSubset(), .. Destination()]),
        .. Within(AltSubset + "service-router api Routes: [{Match.HTTP.PathPrefix: /, ...}]",
            [.. Responses(), .. Actions(), .. AsEitherMirror(MirrorsToSubset())]),
        Warns("service-defaults alt Destination: {Addresses: [*.a.test], Port: 80}; "
            + "service-splitter api !tested Splits: [{Weight: 100, Service: alt}]"),
        GivenHttp("service-router api Routes: [{Match.HTTP.PathPrefix: /p/, Response: {!tested StatusCode: 403}}]")
            .Then(Call("//p/q").Gets(Status(400)), Call("/p%2Fq").Gets(Status(400)), Call("/q%2Fp").Reaches(FirstApi)),
        GivenHttp("service-router api Routes: [{Match.HTTP: {!tested PathRegex: '/p/[^/]+'}, Destination.Service: alt}]")
            .WithInstances(FirstApi, LightAlt).NotIn(Ingress)
            .Then(Call("/p/q%2Fr").Reaches(LightAlt), Call("/p/..%2Fq").Gets(Status(400))),
        Warns("service-router api Routes: [{}, {!tested Destination.Service: alt}]"),
        .. Within(AltSubset + "service-splitter api Splits: [{Weight: 100, ...}]", [ToSubset(), .. HeaderEdits()]),
        GivenHttp("service-splitter api Splits: [{!tested Weight: 75}, {Weight: 25, Service: alt}]").WithInstances(FirstApi, LightAlt)
            .Then(Calls(12).GetBetween(2, 4, ServedBy(LightAlt), otherwise: ServedBy(FirstApi))),
    ];

    /// <summary>For a template that sends the requests that match to alt, and the others to api.</summary>
    public static IEnumerable<Row> MatchesThatLeadToAlt()
    {
        Row[] rows =
        [
            .. RequestMatches(matching => matching.Reaches(LightAlt)),
            GivenHttp("PathExact: /p, !tested CaseInsensitive: true").Then(Call("/P").Reaches(LightAlt), Call("/q").Reaches(FirstApi)),
            GivenHttp("PathRegex: /p, !tested CaseInsensitive: true").Then(Call("/P").Reaches(LightAlt), Call("/q").Reaches(FirstApi)),
            GivenHttp("QueryParam: [{!tested Name: k, !tested Present: true}]")
                .Then(Call("/?k").Reaches(LightAlt), Call("/?q").Reaches(FirstApi)),
            GivenHttp("QueryParam: [{Name: k, !tested Exact: v}, {Name: q, !tested Regex: v.}]")
                .Then(Call("/?k=v&q=vw").Reaches(LightAlt), Call("/?k=w&q=vw").Reaches(FirstApi), Call("/?k=v&q=v").Reaches(FirstApi)),
            Warns("!tested CaseInsensitive: true"),
        ];
        return rows.Select(row => row.WithInstances(FirstApi, LightAlt));
    }

    public static IEnumerable<Row> Destination() =>
    [
        .. HeaderEdits(),
        GivenHttp("!tested PrefixRewrite: /new/").Then(Call("/p").Reaches(FirstApi, AppSeesTarget("/new/p"))),
        GivenHttp("!tested PathRewrite: /new").Then(Call("/p/q?k=v").Reaches(FirstApi, AppSeesTarget("/new?k=v"))),
        GivenHttp("RegexRewrite: {!tested Pattern: '/p/(.*)', !tested Substitution: /new/$1}")
            .Then(Call("/p/q?k=v").Reaches(FirstApi, AppSeesTarget("/new/q?k=v")), Call("/q").Reaches(FirstApi, AppSeesTarget("/q"))),
        GivenHttp("RetryOn: [5xx, unavailable], RequestTimeout: 1h, !tested RetryBackoff: 1m")
            .Then(Call().WithHeader("idempotency-key", "1").FailingAt(FirstApi).GivingUpSoon().Gets(NoReplyYet)),
        GivenHttp("RetryOn: [5xx, unavailable], RequestTimeout: 1m, !tested RetryBackoff: 1m")
            .Then(Call().WithHeader("idempotency-key", "1").FailingAt(FirstApi).Gets(Status(503)), VisitsWere(FirstApi)),
        GivenHttp("!tested RequestTimeout: 20ms").Then(Call().HangingAt(FirstApi).Gets(Status(504))),
        GivenHttp("!tested IdleTimeout: 20ms").Then(Call().HangingAt(FirstApi).Gets(Status(504))),
        GivenHttp("!tested PerTryTimeout: 20ms").Then(Call().WithMethod("POST").HangingAt(FirstApi).Gets(Status(504))),
        GivenHttp("!tested RetryOn: [5xx, unavailable], !tested NumRetries: 1")
            .Then(Call().FailingAt(FirstApi).Gets(Status(503)), VisitsWere(FirstApi, FirstApi)),
        GivenHttp("!tested RetryOn: [5xx, unavailable]")
            .Then(Call().WithMethod("POST").WithHeader("idempotency-key", "1").FailingOnce().Reaches(FirstApi)),
        GivenHttp("!tested RetryOnStatusCodes: [503]").WarnsIn(Cell.Grpc).Then(Call().FailingOnce().Reaches(FirstApi)),
        GivenHttp("!tested HedgeDelay: 20ms").WithInstances(FirstApi, SecondApi).WarnsIn(Cell.Grpc | AnyExternal)
            .Then(Call().HangingOnce().Gets(ServedByAnyInstance)),
        GivenHttp("!tested RetryOnConnectFailure: true")
            .ThenConfigures(mesh => FirstRule(mesh).Retry.On.Contains("connect-failure"), because: "it is always retried"),
        Warns("RequestTimeout: 1s, !tested PerTryTimeout: 2s, !tested HedgeDelay: 2s, !tested RetryOn: [envoy-ratelimited]"),
        Warns("!tested RequestTimeout: 30"),
    ];

    /// <summary>Routes that respond themselves, and so have no destination.</summary>
    public static IEnumerable<Row> Responses() =>
    [
        GivenHttp("Redirect: {!tested Scheme: https, !tested Host: h.test, !tested Port: 7, !tested Path: /q, !tested StatusCode: 308}")
            .NotIn(Cell.Grpc)
            .Then(Call("/p").Gets(Status(308), ResponseHeader("location", "https://h.test:7/q"))),
        GivenHttp("Redirect: {!tested PathPrefix: /q/}").Then(Call("/p").Gets(Redirected, ResponseHeader("location", "/q/p"))),
        GivenHttp("Redirect: {Path: /q, ResponseHeaders: {!tested Add.p: v, !tested Set.q: w, !tested Remove: [location]}}")
            .Then(Call().Gets(Redirected, ResponseHeader("p", "v"), ResponseHeader("q", "w"), NoResponseHeader("location"))),
        GivenHttp("Response: {!tested StatusCode: 404, !tested Body: text, !tested Headers.k: v}")
            .Then(Call().Gets(Status(404), Body("text").Or(ResponseHeader("grpc-message", "text")), ResponseHeader("k", "v"))),
    ];

    /// <summary>What a route does besides forwarding.</summary>
    public static IEnumerable<Row> Actions() =>
    [
        .. Within("CORS: {...}", Cors()),
        GivenHttp("Fault: {!tested AbortPercent: 50, !tested AbortStatus: 403}")
            .Then(Calls(8).GetBetween(3, 5, Status(403), otherwise: ServedBy(FirstApi))),
        GivenHttp("Fault: {!tested DelayPercent: 100, !tested Delay: 1m}").Then(Call().GivingUpSoon().Gets(NoReplyYet), NoAppWasVisited),
        .. AsEitherMirror(
            GivenHttp("Service: alt, !tested Percent: 6, !tested MaxRequests: 7, !tested MaxBodyBytes: 8, !tested Timeout: 9s")
                .ThenConfigures(
                    mesh => FirstRule(mesh).Mirrors is [{ Percent: 6, MaxRequests: 7, MaxBodyBytes: 8, Timeout.Seconds: 9 }],
                    because: "a copy that is dropped cannot be told from one that is late")),
    ];

    /// <summary>A route has its mirrors in two fields.</summary>
    public static IEnumerable<Row> AsEitherMirror(params Row[] rows) =>
        [.. Within("Mirror: {...}", rows), .. Within("Mirrors: [{...}]", rows)];

    private static Row ToSubset() =>
        GivenHttp("!tested Service: alt, !tested ServiceSubset: light").WithInstances(FirstApi, HeavyAlt, LightAlt)
            .Then(Calls(4).AllReach(LightAlt));

    private static Row MirrorsToSubset() =>
        GivenHttp("!tested Service: alt, !tested ServiceSubset: light").WithInstances(FirstApi, HeavyAlt, LightAlt)
            .ThenEventually(Calls(4).AllReach(FirstApi), WasVisited(LightAlt, atLeast: 4), WasNotVisited(HeavyAlt));

    private static IEnumerable<Row> Cors()
    {
        var preflight = CallFrom("https://a.test").WithMethod("OPTIONS")
            .WithHeader("access-control-request-method", "PUT").WithHeader("access-control-request-headers", "k");
        string[] otherOrigins = ["https://a.test", "http://b.a.test", "https://b.a.test:8443", "https://ba.test", "null"];
        return
        [
            GivenHttp("!tested AllowOrigins: ['https://*.a.test']").Then(
            [
                CallFrom("https://b.c.a.test")
                    .Reaches(FirstApi, ResponseHeader(AllowOrigin, "https://b.c.a.test"), ResponseHeader("vary", "Origin")),
                .. otherOrigins.Select(origin => CallFrom(origin).Reaches(FirstApi, NoResponseHeader(AllowOrigin))),
            ]),
            GivenHttp("!tested AllowOrigins: ['capacitor://localhost']").Then(
                CallFrom("capacitor://localhost").Reaches(FirstApi, ResponseHeader(AllowOrigin, "capacitor://localhost")),
                CallFrom("http://localhost").Reaches(FirstApi, NoResponseHeader(AllowOrigin))),
            GivenHttp("AllowOrigins: [*], !tested AllowMethods: [PUT, GET], !tested AllowHeaders: [q], !tested MaxAge: 9")
                .Then(preflight.Gets(Allows(methods: "PUT, GET", headers: "q", maxAge: 9)), NoAppWasVisited),
            GivenHttp("AllowOrigins: [*], !tested AllowMethods: [*], !tested AllowHeaders: [*]")
                .Then(preflight.Gets(Allows(methods: "PUT", headers: "k", maxAge: 5)), Call().WithMethod("OPTIONS").Reaches(FirstApi)),
            GivenHttp("AllowOrigins: [*], !tested ExposeHeaders: [k], !tested AllowCredentials: true")
                .Then(CallFrom("https://a.test").Reaches(
                    FirstApi,
                    ResponseHeader(AllowOrigin, "https://a.test"),
                    ResponseHeader("access-control-expose-headers", "k"),
                    ResponseHeader("access-control-allow-credentials", "true"))),
            Warns("!tested AllowMethods: [PUT]"),
        ];

        static Request CallFrom(string origin) => Call().WithHeader("origin", origin);

        static Outcome Allows(string methods, string headers, int maxAge) => AllOf(
            Status(204),
            ResponseHeader("access-control-allow-methods", methods),
            ResponseHeader("access-control-allow-headers", headers),
            ResponseHeader("access-control-max-age", $"{maxAge}"));
    }

    /// <summary>Of the attached routes if there are any, and otherwise of the service-router.</summary>
    private static RouteRule FirstRule(IProxyConfigurations mesh) =>
        mesh.Caller.RouteTables.Values.MaxBy(table => table.Attachment is not null)!.Rules[0];
}
