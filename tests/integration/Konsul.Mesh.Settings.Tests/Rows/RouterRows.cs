using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Settings.Tests.Harness;
using static Konsul.Mesh.Settings.Tests.Harness.Cell;
using static Konsul.Mesh.Settings.Tests.Harness.Row;
using static Konsul.Mesh.Settings.Tests.Rows.SharedRows;

namespace Konsul.Mesh.Settings.Tests.Rows;

/// <summary>service-router and service-splitter.</summary>
internal static class RouterRows
{
    public static IEnumerable<Row> All() =>
    [
        .. In("service-router api Routes: [{Match.HTTP: {...}, Destination.Service: alt}]",
            Match().Select(r => r with { Instances = "az" })),
        .. In(AltSubset + RoundRobin + "service-router api Routes: [{Match.HTTP.PathPrefix: /, Destination: {...}}]",
            [ToSubset(), .. Destination()]),
        .. In(AltSubset + "service-router api Routes: [{Match.HTTP.PathPrefix: /, ...}]", Actions()),
        Warns("service-defaults alt Destination: {Addresses: [*.a.test], Port: 80}; service-splitter api +Splits: [{Weight: 100, "
            + "Service: alt}]"),
        Warns("service-router api Routes: [{}, {+Destination.Service: alt}]"),
        .. In(AltSubset + "service-splitter api Splits: [{Weight: 100, ...}]", [ToSubset(), .. HeaderEdits()]),
        L7("service-splitter api Splits: [{+Weight: 75}, {Weight: 25, Service: alt}]", "*12", "a*(za*){2,4}") with { Instances = "az" },
    ];

    private static Row ToSubset() => L7("+Service: alt, +ServiceSubset: z", "*4", "zzzz") with { Instances = "awz" };

    public static IEnumerable<Row> Match() =>
    [
        .. Matches("z a"),
        L7("PathExact: /p, +CaseInsensitive: true", "/P; /q", "z a"),
        L7("PathRegex: /p, +CaseInsensitive: true", "/P; /q", "z a"),
        L7("QueryParam: [{+Name: k, +Present: true}]", "/?k; /?q", "z a"),
        L7("QueryParam: [{Name: k, +Exact: v}, {Name: q, +Regex: v.}]", "/?k=v&q=vw; /?k=w&q=vw; /?k=v&q=v", "z a a"),
        Warns("+CaseInsensitive: true"),
    ];

    public static IEnumerable<Row> Destination() =>
    [
        .. HeaderEdits(),
        L7("+PrefixRewrite: /new/", "/p <path", "a /new/p"),
        L7("+PathRewrite: /new", "/p/q?k=v <path", "a /new.k=v"),
        L7("RetryOn: [5xx, unavailable], RequestTimeout: 1h, +RetryBackoff: 1m", "impatient idempotency-key=1 fail=a", "pending"),
        L7("RetryOn: [5xx, unavailable], RequestTimeout: 1m, +RetryBackoff: 1m", "idempotency-key=1 fail=a; visits", "503 a"),
        L7("+RequestTimeout: 20ms", "hang=a", "504"),
        L7("+IdleTimeout: 20ms", "hang=a", "504"),
        L7("+PerTryTimeout: 20ms", "POST hang=a", "504"),
        L7("+RetryOn: [5xx, unavailable], +NumRetries: 1", "fail=a; visits", "503 aa"),
        L7("+RetryOn: [5xx, unavailable]", "POST idempotency-key=1 fail=1", "a"),
        L7("+RetryOnStatusCodes: [503]", "fail=1", "a") with { Inert = Cell.Grpc | Tcp },
        L7("+HedgeDelay: 20ms", "hang=1", "a|b") with { Instances = "ab", Inert = Cell.Grpc | Tcp | AnyExternal },
        Configures("+RetryOnConnectFailure: true", m => Route(m).Retry.On.Contains("connect-failure"), "True", "it is always retried")
            with { Inert = Tcp },
        Warns("RequestTimeout: 1s, +PerTryTimeout: 2s, +HedgeDelay: 2s, +RetryOn: [envoy-ratelimited]"),
        Warns("+RequestTimeout: 30"),
    ];

    public static IEnumerable<Row> Actions() =>
    [
        L7("Redirect: {+Scheme: https, +Host: h.test, +Port: 7, +Path: /q, +StatusCode: 308}", "/p >location", "308 https://h.test:7/q"),
        L7("Redirect: {+PathPrefix: /q/}", "/p >location", "302 .*/q/p"),
        L7("Redirect: {Path: /q, ResponseHeaders: {+Add.p: v, +Set.q: w, +Remove: [location]}}", ">p >q >location", "302 v w none"),
        .. In("CORS: {...}", Cors()),
        L7("Response: {+StatusCode: 404, +Body: text, +Headers.k: v}", ">body >k", "404 text v"),
        L7("Fault: {+AbortPercent: 50, +AbortStatus: 403}", "*8", "a*(403a*){3,5}"),
        L7("Fault: {+DelayPercent: 100, +Delay: 1m}", "impatient; visits", "pending "),
        .. In("Mirror: {...}",
        [
            L7("+Service: alt, +ServiceSubset: z", "*4; visits", "aaaa (a*z){4}[az]*") with { Instances = "awz", Polls = true },
            Configures("Service: alt, +Percent: 6, +MaxRequests: 7, +MaxBodyBytes: 8, +Timeout: 9s",
                m => Route(m).Mirror is { } c ? (c.Percent, c.MaxRequests, c.MaxBodyBytes, c.Timeout.Seconds) : null, ".6, 7, 8, 9.",
                "a copy that is dropped cannot be told from one that is late") with { Inert = Tcp },
        ]),
    ];

    private static IEnumerable<Row> Cors()
    {
        const string Origin = ">access-control-allow-origin";
        const string Preflight = "OPTIONS access-control-request-method=PUT access-control-request-headers=k origin=https://a.test "
            + ">access-control-allow-methods >access-control-allow-headers >access-control-max-age";
        return
        [
            L7("+AllowOrigins: ['https://*.a.test']",
                $"origin=https://b.c.a.test {Origin} >vary; origin=https://a.test {Origin}; origin=http://b.a.test {Origin}; "
                + $"origin=https://b.a.test:8443 {Origin}; origin=https://ba.test {Origin}; origin=null {Origin}",
                "a https://b.c.a.test Origin( a none){5}"),
            L7("AllowOrigins: [*], +AllowMethods: [PUT, GET], +AllowHeaders: [q], +MaxAge: 9", $"{Preflight}; visits", "204 PUT, GET q 9 "),
            L7("AllowOrigins: [*], +AllowMethods: [*], +AllowHeaders: [*]", $"{Preflight}; OPTIONS", "204 PUT k 5 a"),
            L7("AllowOrigins: [*], +ExposeHeaders: [k], +AllowCredentials: true",
                $"origin=https://a.test {Origin} >access-control-expose-headers >access-control-allow-credentials",
                "a https://a.test k true"),
            Warns("+AllowMethods: [PUT]"),
        ];
    }

    private static RouteRule Route(TestMesh mesh) => mesh.Snapshot("web").RouteTables.Values.MaxBy(t => t.Attachment is not null)!.Rules[0];
}
