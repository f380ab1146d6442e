using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Streams;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Discovery.Tests.Streams;

/// <summary>Two transparent proxies of one service, on one server.</summary>
public sealed class SharedTranslationTests : IDisposable
{
    private const string Proxy = "prod/web-sidecar-proxy";
    private static readonly DiscoveryOptions Options = TestMesh.Options with { DefaultAllow = false };

    private readonly TestMesh _mesh = new TestMesh().WithCa();
    private readonly DiscoveryMeter _meter = new();
    private readonly ResourceCache _cache = new();
    private readonly StreamContext _context;

    public SharedTranslationTests()
    {
        _context = new StreamContext(
            _mesh.Store, Options, _cache, NoRemoteServices.Instance, _meter, TimeProvider.System, NullLogger.Instance);
        _mesh.Store.Changed += _context.Services.Publish;
        _mesh.Apply(new AssignVirtualAddresses());
        _mesh.Configure("""{"Kind":"proxy-defaults","Name":"global","Config":{"protocol":"http"}}""");
        _mesh.Pod("web-1", "prod", "10.1.0.1", [("web", 80)], upstreams: TestMesh.To("shop/s0", 9001));
        _mesh.Pod("web-2", "prod", "10.1.0.2", [("web", 81)], upstreams: TestMesh.To("shop/s0", 9001));
        _mesh.Pod("s0", "shop", "10.1.0.3", [("s0", 80)]);
    }

    public void Dispose() => _meter.Dispose();

    [Fact]
    public void Translate_EqualRegistrationsAndPermissions_ShareTheOutboundPart()
    {
        var (one, other) = (Translate("web-1", Reading("prod"), _cache), Translate("web-2", Reading("prod"), _cache));

        Assert.Same(one.Resources.Of(ResourceType.Cluster), other.Resources.Of(ResourceType.Cluster));
        Assert.NotEqual(Show(one), Show(other));
        Assert.Equal(Show(Translate("web-2", Reading("prod"), new ResourceCache())), Show(other));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Translate_AfterATokenThatReadsMore_RevealsNothingOfIt(bool readsEverything)
    {
        var wide = Translate("web-1", readsEverything ? null : Reading("prod", "shop"), _cache);

        var narrow = Translate("web-1", Reading("prod"), _cache);

        Assert.NotEqual(Show(wide), Show(narrow));
        Assert.Equal(Show(Translate("web-1", Reading("prod"), new ResourceCache())), Show(narrow));
    }

    [Fact]
    public void Translate_OtherUpstreams_AreNotShared()
    {
        _mesh.Pod("web-2", "prod", "10.1.0.2", [("web", 80)], upstreams: TestMesh.To("shop/s1", 9001));
        Translate("web-1", null, _cache);

        Assert.Equal(Show(Translate("web-2", null, new ResourceCache())), Show(Translate("web-2", null, _cache)));
    }

    [Fact]
    public void Translate_CallerOverridesTheProtocol_ReachesAServiceWhoseSplitterLeadsElsewhere()
    {
        _mesh.Pod("s1", "shop", "10.1.0.4", [("s1", 80)]);
        _mesh.Configure("""{"Kind":"service-splitter","Namespace":"shop","Name":"s1","Splits":[{"Weight":100,"Service":"s0"}]}""");
        _mesh.Configure("""{"Kind":"service-defaults","Namespace":"prod","Name":"web","UpstreamConfig":{"Defaults":{"Protocol":"tcp"}}}""");
        _mesh.Intend("prod/web", "shop/s1", IntentionAction.Allow);

        Assert.Contains("shop/s1", Translate("web-1", null, _cache).Captured!);
    }

    [Fact]
    public async Task Update_OwnIntentionsAndUnreachableServicesAndRoutes_DoNotTranslateAgain()
    {
        _mesh.Intend("prod/web", "shop/s0", IntentionAction.Allow);
        using var tracker = new TranslationTracker(_context, "web-1", Proxy, EndpointVisibility.Unlimited);
        var before = tracker.Update(Translate("web-1", null, _cache))!;

        _mesh.Intend("shop/s0", "prod/web", IntentionAction.Allow);
        _mesh.Pod("s1", "shop", "10.1.0.4", [("s1", 80)]);
        Route("s1", "s2");
        await tracker.Changed.WaitAsync(TimeSpan.FromMinutes(1));
        var after = tracker.Update(before)!;

        Assert.Same(before.Topics, after.Topics);
        Assert.NotEqual(Show(before), Show(after));
        Assert.Equal(Show(Translate("web-1", null, new ResourceCache())), Show(after));
    }

    [Fact]
    public async Task Update_AfterAnyChange_EqualsAFreshTranslationThatChecksEveryService()
    {
        (string Node, ReadAccess Access)[] proxies = [("web-1", Reading("prod")), ("web-2", Reading("prod", "shop"))];
        var trackers = proxies.Select(p => new TranslationTracker(_context, p.Node, Proxy, new([Topic.Acl], () => p.Access))).ToList();
        var current = proxies.Select((p, i) => trackers[i].Update(Translate(p.Node, p.Access, _cache))!).ToList();
        var random = new Random(1);
        for (var step = 0; step < 150; step++)
        {
            Change(random);
            foreach (var (i, (node, access)) in proxies.Index())
            {
                var expected = Show(Translate(node, access, new ResourceCache()));
                if (expected != Show(current[i]) || trackers[i].Changed.IsCompleted)
                {
                    await trackers[i].Changed.WaitAsync(TimeSpan.FromMinutes(1));
                    current[i] = trackers[i].Update(current[i])!;
                }

                Assert.Equal(expected, Show(current[i]));
            }

            var fresh = Translate("web-1", null, _cache);
            Assert.Equal(AllowedInShop(fresh.Spec!), fresh.Captured!.Where(s => QualifiedName.NamespaceOf(s) == "shop"));
        }

        trackers.ForEach(t => t.Dispose());
    }

    private static ReadAccess Reading(params string[] namespaces) =>
        new(namespaces.Contains, s => namespaces.Contains(QualifiedName.NamespaceOf(s)), i => namespaces.Contains(i.Namespace));

    private static string Show(ProxyTranslation translation) => string.Join(
        '\n', ResourceKinds.InOrder.SelectMany(t => translation.Resources.Of(t).Values.Select(r => $"{t} {r.Name} {r.Version}")).Order());

    private IEnumerable<string> AllowedInShop(OutboundSpec spec)
    {
        var (view, cache) = (_mesh.Store.View, new ResourceCache());
        var visibility = new ServiceVisibility(view, spec.Service, null, Options, cache);
        var domain = Model.Identity.TrustDomain.ForCluster(TestMesh.ClusterId);
        return cache.MeshServices(view)["shop"].Where(s => visibility.MayCall(cache.Chain(view, UpstreamTarget.Of(s, "dc1"), domain)));
    }

    private void Change(Random random)
    {
        var (service, other) = ($"s{random.Next(6)}", $"s{random.Next(6)}");
        switch (random.Next(7))
        {
            case 0:
                _mesh.Intend("prod/web", $"shop/{(random.Next(2) == 0 ? service : $"i{random.Next(2)}")}", (IntentionAction)random.Next(2));
                break;
            case 1:
                _mesh.Intend($"shop/{service}", random.Next(2) == 0 ? "prod/web" : "prod/*", (IntentionAction)random.Next(2));
                break;
            case 2 or 3:
                Route(service, other);
                break;
            case 4:
                _mesh.Apply(new Deregister { Node = service });
                break;
            default:
                _mesh.Pod(service, "shop", "10.1.1.1", random.Next(2) == 0 ? [(service, 80)] : [($"i{random.Next(2)}", 0), (service, 80)]);
                break;
        }
    }

    private void Route(string service, string destination) => _mesh.Configure($$$"""
        {"Kind":"service-router","Namespace":"shop","Name":"{{{service}}}",
         "Routes":[{"Match":{"HTTP":{"PathPrefix":"/a"}},"Destination":{"Service":"{{{destination}}}"}}]}
        """);

    private ProxyTranslation Translate(string node, ReadAccess? access, ResourceCache cache) =>
        ProxyTranslator.Translate(_mesh.Store.View, node, Proxy, Options, cache, access)!;
}
