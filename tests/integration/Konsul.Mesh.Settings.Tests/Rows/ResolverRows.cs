using Konsul.Mesh.Settings.Tests.Vocabulary;
using static Konsul.Mesh.Settings.Tests.Rows.SharedRows;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Cell;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Instance;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Outcome;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Request;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Row;

namespace Konsul.Mesh.Settings.Tests.Rows;

/// <summary>service-resolver.</summary>
internal static class ResolverRows
{
    public static IEnumerable<Row> All() => Within(AltSubset + "service-resolver api ...",
    [
        .. Within("LoadBalancer.Policy: round_robin, ...",
        [
            Given("!tested DefaultSubset: s, !tested Subsets.s.Filter: 'Service.Meta.id == second'").WithInstances(FirstApi, SecondApi)
                .Then(Calls(4).AllReach(SecondApi)),

            // The second instance's health check has a warning.
            Given("DefaultSubset: s, !tested Subsets.s.OnlyPassing: true").WithInstances(FirstApi, SecondApi)
                .Then(Calls(4).AllReach(FirstApi)),

            // Only the first instance is in the caller's zone. A call leaves it with a probability of 0.3, instead of every other call.
            Given("!tested PrioritizeByLocality.Mode: failover").WithInstances(FirstApi, SecondApi)
                .Then(Calls(150).GetBetween(0, 70, ServedBy(SecondApi), otherwise: ServedBy(FirstApi))),
        ]),
        Given("Redirect: {!tested Service: alt, !tested ServiceSubset: light}").WithInstances(FirstApi, HeavyAlt, LightAlt)
            .Then(Calls(4).AllReach(LightAlt)),
        Given("Redirect: {!tested Datacenter: dc2}").WithInstances(FirstApi, ApiInDc2).NotIn(AnyRemote).Then(Call().Reaches(ApiInDc2)),

        // Their weights in the catalog are 3 and 1.
        Given("Redirect: {!tested Service: alt}").WithInstances(HeavyAlt, LightAlt)
            .Then(Calls(8).GetExactly(2, ServedBy(LightAlt), otherwise: ServedBy(HeavyAlt))),
        Warns("Redirect.Service: alt, !tested ConnectTimeout: 1s, !tested RequestTimeout: 1s, !tested LoadBalancer.Policy: random"),
        .. Within("Failover.*: {...}", Failover()),
        GivenHttp("!tested RequestTimeout: 20ms").Then(Call().HangingAt(FirstApi).Gets(Status(504))),
        Given("!tested ConnectTimeout: 7s")
            .ThenConfigures(mesh => mesh is { Upstream.ConnectTimeout.Seconds: 7, Balanced.ConnectTimeout.Seconds: 7 }, NeedsBlackHole),
        .. Within("LoadBalancer: {...}", Balancing().Select(row => row.WithInstances(FirstApi, SecondApi))),
        GivenHttp("LoadBalancer: {Policy: ring_hash, !tested HashPolicies: [{Field: header, FieldValue: k}]}")
            .WithInstances(FirstApi, SecondApi, ThirdApi)
            .Then(Calls(16).WithHeader("k", CallNumber).KeepTheirInstancesAfterRemoving(ThirdApi)),
        Given("LoadBalancer: {Policy: round_robin, !tested PanicPercent: 100};"
                + "service-defaults $balancingProxy UpstreamConfig.Defaults.PassiveHealthCheck.MaxFailures: 1")
            .WithInstances(FirstApi, SecondApi).NotIn(AnyRemote)
            .Then(Calls(4).FailingAt(FirstApi).WithAnyResult(), Calls(4).AtLeastOneGets(ServedBy(FirstApi))),
        Warns("!tested LoadBalancer.PanicPercent: 50, Failover.*.Service: alt").NotIn(AnyExternal),
    ]);

    private static IEnumerable<Row> Failover() =>
    [
        Given("!tested Service: alt, !tested ServiceSubset: light").WithInstances(CriticalApi, HeavyAlt, LightAlt)
            .Then(Calls(4).AllReach(LightAlt)),
        Given("!tested Datacenters: [dc2]").WithInstances(CriticalApi, ApiInDc2).NotIn(AnyRemote).Then(Call().Reaches(ApiInDc2)),
        Given("Targets: [{!tested Service: alt, !tested ServiceSubset: light}]").WithInstances(CriticalApi, HeavyAlt, LightAlt)
            .NotIn(AnyRemote)
            .Then(Calls(4).AllReach(LightAlt)),
        Given("Targets: [{!tested Datacenter: dc2}, {Service: alt}]").WithInstances(CriticalApi, ApiInDc2, LightAlt).NotIn(AnyRemote)
            .Then(Call().Reaches(ApiInDc2)),
        Warns("Service: alt, !tested Policy: {Mode: order-by-locality, Regions: [r]}"),
    ];

    /// <summary>They have two instances of api.</summary>
    private static IEnumerable<Row> Balancing() =>
    [
        // It has no control run, because the default policy alternates too while each call outlasts the start of the next.
        Given("Policy: round_robin").Then(Calls(48).AlternateBetween(FirstApi, SecondApi)),
        Given("!tested Policy: ring_hash, HashPolicies: [{SourceIP: true}]").Then(Calls(8).StickToOneInstance()),
        Given("Policy: round_robin, !tested SubsetSize: 1").Then(Calls(8).StickToOneInstance()),
        .. Within("Policy: ring_hash, HashPolicies: [...]",
        [
            GivenHttp("{!tested Field: query_parameter, !tested FieldValue: k}")
                .Then(Calls(8, "/?k=1").StickToOneInstance(), Calls(16, $"/?k={CallNumber}").ReachBoth(FirstApi, SecondApi)),
            GivenHttp("{Field: header, FieldValue: k, !tested Terminal: true}, {Field: header, FieldValue: q}")
                .Then(Calls(16).WithHeader("k", "1").WithHeader("q", CallNumber).StickToOneInstance()),
            GivenHttp("{Field: cookie, FieldValue: k, CookieConfig: {!tested TTL: 7s, !tested Path: /p}}")
                .Then(Call().Gets(ServedByAnyInstance, ResponseHeaderMatching("set-cookie", "k=[^,]*Max-Age=7; Path=/p[^,]*"))),
            GivenHttp("{Field: cookie, FieldValue: k, !tested CookieConfig.Session: true}").Then(
                Call().Gets(ServedByAnyInstance, ResponseHeaderMatching("set-cookie", "k=[^,]*")),
                Calls(8).WithHeader("cookie", "k=1").StickToOneInstance()),
            Given("{!tested SourceIP: true}").Then(Calls(8).StickToOneInstance()),
            Warns("{Field: cookie, FieldValue: k, !tested CookieConfig.Path: /p}"),
        ]),
        Given("Policy: maglev, HashPolicies: [{SourceIP: true}], !tested HashBalancePercent: 100")
            .Then(Calls(6).HeldOpen().ReachBoth(FirstApi, SecondApi)),
        .. Within("Policy: ring_hash, HashPolicies: [{SourceIP: true}], RingHashConfig: {...}",
        [
            Given("!tested MinimumRingSize: 700").ThenConfigures(mesh => mesh.Balanced.Balancing.MinimumRingSize == 700, NeedsLoad),
            Given("!tested MaximumRingSize: 700").ThenConfigures(mesh => mesh.Balanced.Balancing.MaximumRingSize == 700, NeedsLoad),
        ]),
        Given("Policy: least_request, !tested LeastRequestConfig.ChoiceCount: 7")
            .ThenConfigures(mesh => mesh.Balanced.Balancing.ChoiceCount == 7, NeedsLoad),
        Given("!tested SlowStart: 7s").ThenConfigures(mesh => mesh.Balanced.Balancing.SlowStart.Seconds == 7, NeedsLoad),
        Warns("!tested Policy: maglev, !tested SlowStart: 7s"),
    ];
}
