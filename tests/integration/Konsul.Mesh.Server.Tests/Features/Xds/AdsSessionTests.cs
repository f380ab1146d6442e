using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Xds.Ads;
using Konsul.Mesh.Proxy.Xds.Serving;
using Konsul.Mesh.Proxy.Xds.Translation;
using Konsul.Mesh.Proxy.Xds.V3;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Xds;

public sealed class AdsSessionTests
{
    private static readonly TrustDomain Domain = TrustDomain.ForCluster(Guid.Empty);

    private readonly ManualTimeProvider _time = new();
    private readonly WorkloadState _state = new(new StaticIdentitySource());
    private readonly AdsSession _session;

    // A server dials no target, so nothing is loaded.
    public AdsSessionTests() => _session = new(_state, new TargetResolver(_state, loader: null!), reportsLoad: false, _time);

    [Theory]
    [InlineData(0)]
    [InlineData(900)]
    [InlineData(5000)]
    public async Task NodeServer_HoweverLateItSwitchesListeners_GetsTheNextOneASecondAfterThat(int switchMilliseconds)
    {
        _session.Take(new DiscoveryRequest
        {
            Node = new() { UserAgentName = "gRPC Node Pure JS" },
            TypeUrl = TypeUrls.Listener,
            ResourceNames = { Bootstrap.ServerListenerPrefix + "[::]:80" },
        });
        var firstGate = Publish(IntentionAction.Allow);
        await SubscribeAsync(firstGate);
        _time.Advance(TimeSpan.FromMinutes(1));

        var secondGate = Publish(IntentionAction.Deny);
        Assert.True(await OffersListenerAsync());
        await SubscribeAsync(firstGate, secondGate);
        _time.Advance(TimeSpan.FromMilliseconds(switchMilliseconds));
        await SubscribeAsync(secondGate);

        Publish(IntentionAction.Allow);
        _time.Advance(TimeSpan.FromMilliseconds(999));
        Assert.False(await OffersListenerAsync());
        Assert.True(_session.NeedsPolling);

        _time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.True(await OffersListenerAsync());
    }

    /// <returns>The gate of the listener with these rules.</returns>
    private string Publish(IntentionAction defaultAction)
    {
        var intentions = IntentionPolicy.Compile("api", [], defaultAction);
        _state.Publish(ProxySnapshot.Empty with { Intentions = intentions, TrustBundle = new(Domain, []) });
        return ListenerTranslator.GateOf(RbacTranslator.Translate(intentions, Domain));
    }

    private async Task SubscribeAsync(params string[] gates)
    {
        _session.Take(new DiscoveryRequest { TypeUrl = TypeUrls.Routes, ResourceNames = { gates } });
        await _session.NextAsync();
    }

    private async Task<bool> OffersListenerAsync()
    {
        var responses = await _session.NextAsync();
        return responses.Any(response => response.TypeUrl == TypeUrls.Listener);
    }
}
