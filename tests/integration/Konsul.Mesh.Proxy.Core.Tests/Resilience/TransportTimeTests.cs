using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Network;

namespace Konsul.Mesh.Proxy.Core.Tests.Resilience;

/// <summary>A relay holds a call between two sidecars while a clock passes every deadline that waits for the peer.</summary>
public sealed class TransportTimeTests : IAsyncDisposable
{
    private static readonly TimeSpan BigStep = TimeSpan.FromMinutes(10);
    private static readonly ProxyEngineOptions Options = Sidecar.LongTimeouts with
    {
        RequestIdleTimeout = TimeSpan.FromDays(1),
        EventLoops = 1,
        ConnectionsPerPeer = 1,
    };

    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _time = new(DateTimeOffset.UtcNow);
    private readonly DisposalStack _running = new();

    public async ValueTask DisposeAsync()
    {
        await _running.DisposeAsync();
        _certs.Dispose();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Call_DuringABigStepOfTheMainClock_Succeeds(bool isLinkOpen)
    {
        var api = await StartApiAsync();
        using var relay = new FaultyRelay(api.InboundPort);
        using var client = await StartWebAsync(relay, Options);
        if (isLinkOpen)
        {
            Assert.Equal("api", await client.GetStringAsync("/"));
        }

        var call = await HoldCallAsync(client, relay);
        _time.Advance(BigStep);
        relay.Thaw();

        using var response = await call;
        Assert.Equal("api", await response.Content.ReadAsStringAsync());
        Assert.Equal(1, relay.Connections);
    }

    [Fact]
    public async Task Dial_PastItsDeadlineOnTheTransportClock_Fails()
    {
        var transportTime = new ManualTimeProvider();
        var api = await StartApiAsync();
        using var relay = new FaultyRelay(api.InboundPort);
        using var client = await StartWebAsync(relay, Options with { TransportTime = transportTime, MaxAttempts = 1 });

        var call = await HoldCallAsync(client, relay);
        transportTime.Advance(BigStep);

        using var response = await call;
        Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
    }

    /// <summary>A POST, because the proxy would hide a broken link by repeating a GET.</summary>
    private static async Task<Task<HttpResponseMessage>> HoldCallAsync(HttpClient client, FaultyRelay relay)
    {
        relay.Freeze();
        var call = client.PostAsync("/", null);
        await Eventually.TrueAsync(() => relay.Held > 0, () => "nothing was sent");
        return call;
    }

    private async Task<Sidecar> StartApiAsync()
    {
        var app = _running.Keep(await FakeApp.SayingAsync("api"));
        return _running.Keep(await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http, Options, _time));
    }

    private async Task<HttpClient> StartWebAsync(FaultyRelay relay, ProxyEngineOptions options)
    {
        var web = _running.Keep(await Sidecar.StartAsync(_certs, "web", options, time: _time));
        return Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", relay.Port)));
    }
}
