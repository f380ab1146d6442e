using Konsul.Mesh.Settings.Tests.Harness;
using static Konsul.Mesh.Settings.Tests.Harness.Cell;
using static Konsul.Mesh.Settings.Tests.Harness.Row;
using static Konsul.Mesh.Settings.Tests.Rows.SharedRows;

namespace Konsul.Mesh.Settings.Tests.Rows;

/// <summary>rate-limit, and RateLimits in service-defaults.</summary>
internal static class RateLimitRows
{
    public static IEnumerable<Row> All() =>
    [
        .. In("rate-limit api Limits: [{Name: n, Limit: 1, Window: 1h, ...}]",
        [
            .. Rules(),
            .. In("Match: {...}", Matches("a429 a").Select(r => r with { Calls = r.Calls.Replace(";", " *2;") })),
            Configures("+Mode: exact, +OnBackendFailure: closed", m => m.Destination.RateLimits["api"].Limits[0],
                ".*Mode = exact.*OnBackendFailure = closed.*", "it needs a Redis server") with { Inert = Tcp },
            Warns("Mode: sliding-log, +Burst: 2, +MaxKeys: 1"),
            Warns("Mode: local, +OnBackendFailure: open"),
        ]),
        .. In("rate-limit web Limits: [{Name: n, Limit: 1, Window: 1h, ...}]", Rules(), except: Sidecar),
        L7("rate-limit api +Limits: [{Name: all, Limit: 3, Window: 1h}, {Name: user, Limit: 1, Window: 1h, Key: ['header:k']}]",
            "k=1 *4; k=2", "a429429429 a"),

        // The window is one second, so a stalled test may see a refill, and tries again.
        .. In("service-defaults api RateLimits.InstanceLevel: {...}",
        [
            .. PerSecond(),
            L7("Routes: [{PathPrefix: /}], +RequestsPerSecond: 1", "*2", ".*429") with { Polls = true },
            .. In("Routes: [{PathPrefix: /, ...}]", PerSecond()),
            .. In("Routes: [{RequestsPerSecond: 1, ...}]",
                Paths(".*429 a").Select(r => r with { Calls = r.Calls.Replace(";", " *2;"), Polls = true })),
        ]),
    ];

    private static IEnumerable<Row> PerSecond() =>
    [
        L7("+RequestsPerSecond: 1", "*2 >ratelimit-policy", ".*429 1;w=1.*") with { Polls = true },
        L7("RequestsPerSecond: 1, +RequestsMaxBurst: 8", "*8", "a{8}"),
        Warns("+RequestsMaxBurst: 8"),
    ];

    private static IEnumerable<Row> Rules() =>
    [
        L7("+Limit: 2, +Window: 2h", "*2; >ratelimit-policy", "aa 429 .*2;w=7200.*"),
        L7("+Burst: 4, +Weight: 2", "*3", "aa429"),
        L7("Burst: 3, +WeightHeader: k", "k=3; /", "a 429"),
        L7("+Key: ['header:k'], +MaxKeys: 1", "k=# *3", "aa429"),
        L7("+OnLimit: log-only", "*2", "aa"),
        L7("Window: 50s, OnLimit: delay, +MaxDelay: 1m", "/; impatient", "a pending"),
        new("+Unit: connections", "*2", "aclosed") { Inert = Http1 | Cell.Grpc },
        new("+Unit: bytes", "impatient", "pending") { Inert = Http1 | Cell.Grpc },
    ];
}
