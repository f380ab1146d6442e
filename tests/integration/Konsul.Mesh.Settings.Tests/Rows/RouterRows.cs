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
        .. In(AltSubset + RoundRobin + "service-router api Routes: [{Match.HTTP.PathPrefix: /, Destination: {...}}]", Destination()),
        .. In(AltSubset + "service-router api Routes: [{Match.HTTP.PathPrefix: /, ...}]", Actions()),
        Warns("service-router api Routes: [{}, {+Destination.Service: alt}]"),
        .. In(AltSubset + "service-splitter api Splits: [{Weight: 100, ...}]", [ToSubset(), .. HeaderEdits()]),
        L7("service-splitter api Splits: [{+Weight: 75}, {Weight: 25, Service: alt}]", "*12", "a*(za*){2,4}") with { Instances = "az" },
    ];

    private static Row ToSubset() => L7("+Service: alt, +ServiceSubset: z", "*4", "zzzz") with { Instances = "awz" };

    private static IEnumerable<Row> Match() =>
    [
        .. Matches("z a"),
        L7("PathExact: /p, +CaseInsensitive: true", "/P; /q", "z a"),
        L7("PathRegex: /p, +CaseInsensitive: true", "/P; /q", "z a"),
        L7("QueryParam: [{+Name: k, +Present: true}]", "/?k; /?q", "z a"),
        L7("QueryParam: [{Name: k, +Exact: v}, {Name: q, +Regex: v.}]", "/?k=v&q=vw; /?k=w&q=vw; /?k=v&q=v", "z a a"),
        Warns("+CaseInsensitive: true"),
    ];

    private static IEnumerable<Row> Destination() =>
    [
        ToSubset(),
        .. HeaderEdits(),
        L7("+PrefixRewrite: /new/", "/p <path", "a /new/p"),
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

    private static IEnumerable<Row> Actions() =>
    [
        L7("Redirect: {+Scheme: https, +Host: h.test, +Port: 7, +Path: /q, +StatusCode: 308}", "/p >location", "308 https://h.test:7/q"),
        L7("Redirect: {+PathPrefix: /q/}", "/p >location", "302 .*/q/p"),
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

    private static RouteRule Route(TestMesh mesh) => mesh.Snapshot("web").RouteTables.Single().Value.Rules[0];
}
