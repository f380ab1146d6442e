using Konsul.Mesh.Settings.Tests.Vocabulary;
using static Konsul.Mesh.Settings.Tests.Rows.SharedRows;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Cell;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Instance;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Outcome;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Request;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Row;

namespace Konsul.Mesh.Settings.Tests.Rows;

/// <summary>rate-limit, and RateLimits in service-defaults.</summary>
internal static class RateLimitRows
{
    private static readonly Outcome Served = ServedBy(FirstApi);
    private static readonly Outcome Limited = Status(429);

    public static IEnumerable<Row> All() =>
    [
        .. Within("rate-limit api Limits: [{Name: n, Limit: 1, Window: 1h, ...}]",
        [
            .. Rules(),
            .. Within("Match: {...}", RequestMatches(matching => matching.Times(2).GetInTurn(Served, Limited))),
            GivenHttp("Match: {!tested PathPrefix: /login}").NotIn(Cell.Grpc)
                .Then(Call("/login").Gets(Served), Call("//login").Gets(Limited), Call("//other").Gets(Served)),
            GivenHttp("!tested Mode: exact, !tested OnBackendFailure: closed").ThenConfigures(
                mesh => mesh.Destination.RateLimits["api"].Limits[0] is { Mode: "exact", OnBackendFailure: "closed" },
                because: "it needs a Redis server"),
            Warns("Mode: sliding-log, !tested Burst: 2, !tested MaxKeys: 1"),
            Warns("Mode: local, !tested OnBackendFailure: open"),
        ]),
        .. Within("rate-limit web Limits: [{Name: n, Limit: 1, Window: 1h, ...}]", Rules(), notIn: Sidecar),
        GivenHttp("rate-limit api !tested Limits: [{Name: all, Limit: 3, Window: 1h}, "
                + "{Name: user, Limit: 1, Window: 1h, Key: ['header:k']}]")
            .Then(Calls(4).WithHeader("k", "1").GetInTurn(Served, Limited, Limited, Limited), Call().WithHeader("k", "2").Gets(Served)),

        // The window is one second, so a stalled test may see a refill, and tries again.
        .. Within("service-defaults api RateLimits.InstanceLevel: {...}",
        [
            .. PerSecond(),
            GivenHttp("Routes: [{PathPrefix: /}], !tested RequestsPerSecond: 1").ThenEventually(Calls(2).LastGets(Limited)),
            .. Within("Routes: [{PathPrefix: /, ...}]", PerSecond()),
            .. Within("Routes: [{RequestsPerSecond: 1, ...}]",
                PathMatches(matching => matching.Times(2).LastGets(Limited)).Select(row => row.ThenEventually(row.Steps))),
        ]),
    ];

    private static IEnumerable<Row> PerSecond() =>
    [
        GivenHttp("!tested RequestsPerSecond: 1")
            .ThenEventually(Calls(2).AtLeastOneGets(Limited, ResponseHeader("ratelimit-policy", "1;w=1"))),
        GivenHttp("RequestsPerSecond: 1, !tested RequestsMaxBurst: 8").Then(Calls(8).AllGet(Served)),
        Warns("!tested RequestsMaxBurst: 8"),
    ];

    /// <summary>They change a limit of one call an hour.</summary>
    private static IEnumerable<Row> Rules() =>
    [
        GivenHttp("!tested Limit: 2, !tested Window: 2h")
            .Then(Calls(2).AllGet(Served), Call().Gets(Limited, ResponseHeader("ratelimit-policy", "2;w=7200"))),
        GivenHttp("!tested Burst: 4, !tested Weight: 2").Then(Calls(3).GetInTurn(Served, Served, Limited)),
        GivenHttp("Burst: 3, !tested WeightHeader: k").Then(Call().WithHeader("k", "3").Gets(Served), Call().Gets(Limited)),
        GivenHttp("!tested Key: ['header:k'], !tested MaxKeys: 1")
            .Then(Calls(3).WithHeader("k", CallNumber).GetInTurn(Served, Served, Limited)),
        GivenHttp("!tested OnLimit: log-only").Then(Calls(2).AllGet(Served)),
        GivenHttp("Window: 50s, OnLimit: delay, !tested MaxDelay: 1m").Then(Call().Gets(Served), Call().GivingUpSoon().Gets(NoReplyYet)),
        Given("!tested Unit: connections").WarnsIn(Http1 | Cell.Grpc).Then(Calls(2).GetInTurn(Served, ConnectionClosed)),
        Given("!tested Unit: bytes").WarnsIn(Http1 | Cell.Grpc).Then(Call().GivingUpSoon().Gets(NoReplyYet)),
    ];
}
