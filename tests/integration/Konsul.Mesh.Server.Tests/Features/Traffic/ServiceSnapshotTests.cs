using System.Text.Json;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Server.Features.History;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State;
using Konsul.Mesh.State.History;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;
using static Konsul.Mesh.Server.Tests.Features.Traffic.Reports;

namespace Konsul.Mesh.Server.Tests.Features.Traffic;

/// <summary>What is read for a question about one service must give the same answer as the whole mesh does.</summary>
public sealed class ServiceSnapshotTests
{
    private static readonly TimeSpan Window = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);
    private static readonly string[] Identities = ["p0", "p1", "p2", "p3", "p4", "p5", "p6", "p7"];
    private static readonly string[] Aliases = ["s0", "s1", "s2", "s3"];
    private static readonly string[] Services = [.. Identities, .. Aliases];

    private readonly ManualTimeProvider _time = new();

    [Fact]
    public async Task Snapshot_AboutOneService_HasTheSameEdgesPointsAndGapsAsTheWholeMesh()
    {
        await using var server = await TestServer.StartAsync();
        var view = await AddPodsAsync(server);
        for (var seed = 0; seed < 20; seed++)
        {
            var store = WithRandomTraffic(view, new Random(seed));
            foreach (var service in Services)
                Assert.Equal(Answers(store, store.Snapshot(Window), service), Answers(store, store.Snapshot(Window, [service]), service));
        }
    }

    [Fact]
    public void Snapshot_AboutOneService_ReadsNothingOfUnrelatedOnes()
    {
        var store = NewStore(new StateStore().View);
        store.Report("web", 1, Sent("web", "api", 1));
        store.Report("job", 1, Sent("job", "db", 1));
        _time.Advance(2 * Interval);
        store.Report("web", 3);
        store.Report("job", 3);

        var snapshot = store.Snapshot(Window, about: ["api"]);

        Assert.Equal("web", Assert.Single(snapshot.AllSeries).Key.Source);
        Assert.Equal(["web"], snapshot.Window.Gaps.Select(gap => gap.Subject).Where(subject => subject.Length > 0));
    }

    [Fact]
    public void Snapshot_SeriesAndProxyHaveExpired_FindsOnlyTheirSuccessors()
    {
        var store = NewStore(new StateStore().View);
        store.Report("web", 1, Sent("web", "api", 1), Sent("web", "db", 1));
        store.Maintain();
        _time.Advance(TimeSpan.FromHours(2));
        store.Maintain();
        Assert.Empty(store.ProxiesOf("web"));

        store.Report("web", 1, Sent("web", "api", 7));

        Assert.Equal(7, Assert.Single(store.Snapshot(Window, about: ["web"]).Edges()).Stats.Requests);
        Assert.Single(store.ProxiesOn("NODE-1"));
    }

    [Fact]
    public async Task Find_EachService_IsAsInTheWholeCatalog()
    {
        await using var server = await TestServer.StartAsync();
        await server.MustPutAsync("/v1/agent/service/register", """{"Name":"vm","Port":80,"Connect":{"SidecarService":{}}}""");
        await server.MustPutAsync("/v1/agent/service/register", """{"Name":"native","Port":81,"Connect":{"Native":true}}""");
        await server.MustPutAsync("/v1/agent/service/register", """{"Name":"edge","Port":82,"Kind":"ingress-gateway"}""");
        var catalog = (await AddPodsAsync(server)).Catalog;
        var all = CatalogService.All(catalog);

        string[] names = [.. all.Keys, .. catalog.ServiceNames, "unknown"];
        Assert.All(names, name => Assert.Equal(all.GetValueOrDefault(name), CatalogService.Find(catalog, name)));
    }

    [Fact]
    public async Task RelatedRevisions_AnyCall_HaveAllThatAffectItAndNoneOfAStranger()
    {
        string[] entries =
        [
            """{"Kind":"proxy-defaults","Name":"global","Config":{"protocol":"http"}}""",
            """{"Kind":"service-defaults","Name":"stranger","Protocol":"http"}""",
            """{"Kind":"service-defaults","Name":"s1","UpstreamConfig":{"Defaults":{"ConnectTimeoutMs":50}}}""",
            """{"Kind":"service-resolver","Name":"virtual","Redirect":{"Service":"s0"}}""",
            """{"Kind":"service-splitter","Name":"p5","Splits":[{"Weight":100,"Service":"virtual"}]}""",
            """{"Kind":"service-router","Name":"p6","Routes":[{"Destination":{"Service":"p5"}}]}""",
            """{"Kind":"service-router","Name":"p6","Routes":[{"Destination":{"Service":"p7"}}]}""",
            """{"Kind":"service-intentions","Name":"*","Sources":[{"Name":"p0","Action":"deny"}]}""",
            """{"Kind":"service-intentions","Name":"p2","Sources":[{"Name":"p0","Action":"deny"}]}""",
            """{"Kind":"rate-limit","Name":"p3","Limits":[{"Name":"a","Limit":1,"Window":"1s"}]}""",
        ];
        await using var server = await TestServer.StartAsync();
        foreach (var entry in entries)
            await server.MustPutAsync("/v1/config", entry);
        var view = await AddPodsAsync(server);
        var aliases = new ServiceAliases(view);
        Assert.Equal(entries.Length, view.History.All.Count());

        foreach (var (source, destination) in Identities.SelectMany(_ => Services, (source, destination) => (source, destination)))
        {
            var related = RelatedRevisions.Of(view, aliases, source, [destination]).ToList();

            Assert.Equal(view.History.All.Where(Affects), related.Where(Affects));
            Assert.DoesNotContain(related, revision => revision.Name == "stranger");

            bool Affects(Revision revision) => AffectedCalls.Of(view, revision)
                .Any(scope => (scope.Source is null || scope.IsFrom(source, aliases)) && scope.Reaches(destination, aliases));
        }
    }

    /// <summary>The Service sN selects the pods pN and pN+1, so most share a pod with another.</summary>
    private static async Task<StateView> AddPodsAsync(TestServer server)
    {
        foreach (var (pod, identity) in Identities.Index())
        {
            foreach (var name in Aliases.Where((_, service) => pod == service || pod == service + 1).Prepend(identity))
            {
                var meta = name == identity ? "{}" : $$"""{"konsul-identity": "{{identity}}"}""";
                await server.MustPutAsync("/v1/catalog/register", $$"""
                    {"Node": "{{identity}}.default", "Address": "192.0.2.1", "NodeMeta": {"konsul-pod-namespace": "default"},
                     "Service": {"Service": "{{name}}-sidecar-proxy", "Kind": "connect-proxy", "Port": 20000, "Meta": {{meta}},
                                 "Proxy": {"DestinationServiceName": "{{name}}", "LocalServicePort": 8080} } }
                    """);
            }
        }

        return server.Server.State;
    }

    private static List<string> Answers(TrafficStore store, TrafficSnapshot snapshot, string service)
    {
        var ends = snapshot.Ends(Includes).Append(service).SelectMany(end => snapshot.Aliases.IdentitiesOf(end).Append(end)).ToHashSet();
        List<string> answers = [.. snapshot.Window.About(ends.Contains).Gaps.Select(gap => gap.ToString())];
        foreach (var reporter in Enum.GetValues<Reporter>())
        {
            var edges = snapshot.EdgesByEitherName(Includes, (_, _) => reporter).Concat(snapshot.Edges(Includes, (_, _) => reporter));
            var points = snapshot.Points(store.ReportedPeriod, Includes, (_, _) => reporter).Points;
            answers.AddRange(edges.Select(edge => JsonSerializer.Serialize(edge.ToEdgeTraffic())).Order(StringComparer.Ordinal));
            answers.AddRange(points.Select(point => $"{point.Time:O} {point.Seconds} {point.Stats?.Requests}"));
        }

        return answers;

        bool Includes(string source, string destination) => source == service || destination == service;
    }

    private TrafficStore NewStore(StateView view)
    {
        var store = new TrafficStore(new(), "dc1", () => view, _time);
        _time.Advance(Interval);
        return store;
    }

    /// <summary>Each pod calls two services. The two ends of an edge disagree, and a fifth of the reports are lost.</summary>
    private TrafficStore WithRandomTraffic(StateView view, Random random)
    {
        var (store, aliases) = (NewStore(view), new ServiceAliases(view));
        var calls = Identities.SelectMany(_ => random.GetItems(Services, 2), (source, called) => (source, called)).Distinct().ToList();
        for (var sequence = 1ul; sequence <= 6; sequence++)
        {
            _time.Advance(Interval);
            foreach (var pod in Identities.Where(_ => random.Next(5) > 0))
            {
                var sent = calls.Where(call => call.source == pod).Select(call => Sent(pod, call.called, Requests()));
                var callers = calls.Where(call => aliases.IdentitiesOf(call.called).Contains(pod)).Select(call => call.source).Distinct();
                var edges = sent.Concat(callers.Select(source => Received(source, pod, Requests())));
                var interval = new TrafficInterval { Run = 1, Sequence = sequence, DurationMs = 5000, Edges = { edges } };
                store.Record($"{pod}.default", $"{pod}-sidecar-proxy", pod, new ProxyReport { Intervals = { interval } });
            }
        }

        return store;

        ulong Requests() => (ulong)random.Next(1, 100);
    }
}
