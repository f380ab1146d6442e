using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Network;

namespace Konsul.Mesh.Proxy.Core.Tests.Resilience;

/// <summary>Calls to a service whose only instance loses a handshake, is down, or has only just become ready.</summary>
public sealed class OnlyInstanceTests
{
    private const string Cluster = "api.default.dc1";
    private readonly CertFactory _certs = new();

    /// <summary>It moves only for backoffs and waits, so a slow machine cannot make a failure look old.</summary>
    private readonly ManualTimeProvider _time = new(DateTimeOffset.UtcNow);

    [Theory]
    [InlineData(Lane.Fast, true)]
    [InlineData(Lane.Fast, false)]
    [InlineData(Lane.Pipeline, true)]
    public async Task Post_WhoseHandshakeIsReset_IsSentAgain(Lane lane, bool usesKmux)
    {
        await using var app = await FakeApp.StartAsync(c => c.Request.Body.CopyToAsync(c.Response.Body));
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http);
        using var relay = new FaultyRelay(api.InboundPort) { ResetsFirst = 1 };
        await using var web = await StartCallerAsync(Sidecar.LongTimeouts with { FastestLane = lane, UseKmux = usesKmux });
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", relay.Port)));

        using var response = await PassingTimeAsync(client.PostAsync("/", new StringContent("once")));

        Assert.Equal("once", await response.Content.ReadAsStringAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task TcpConnection_WhoseHandshakeIsReset_IsDialedAgain(bool usesKmux)
    {
        using var app = TcpEcho.Start();
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Tcp);
        using var relay = new FaultyRelay(api.InboundPort) { ResetsFirst = 1 };
        await using var web = await StartCallerAsync(Sidecar.LongTimeouts with { UseKmux = usesKmux });
        using var client = new TcpClient("127.0.0.1", await web.AddUpstreamAsync("api", ServiceProtocol.Tcp, ("a", relay.Port)));

        Assert.Equal("hello", await PassingTimeAsync(TcpEcho.RoundTripAsync(client, "hello")));
    }

    [Theory]
    [InlineData(0, 3, 1)]
    [InlineData(5, 6, 6)]
    public async Task Calls_ToAServiceThatStaysDown_DialOnceUnlessTheRouteAsksForMore(int retries, int firstDials, int laterDials)
    {
        using var relay = new FaultyRelay(FreePorts.Closed) { ResetsFirst = int.MaxValue };
        await using var web = await StartCallerAsync(Sidecar.LongTimeouts with { Retry = new RetryPolicy { NumRetries = retries } });
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", relay.Port)));

        using var first = await PassingTimeAsync(client.GetAsync("/"));
        var afterFirst = relay.Connections;
        _time.Advance(TimeSpan.FromSeconds(1));
        using var later = await PassingTimeAsync(client.GetAsync("/"));

        Assert.Equal((HttpStatusCode.ServiceUnavailable, HttpStatusCode.ServiceUnavailable), (first.StatusCode, later.StatusCode));
        Assert.Equal((firstDials, laterDials), (afterFirst, relay.Connections - afterFirst));
    }

    [Theory]
    [InlineData(ServiceProtocol.Http)]
    [InlineData(ServiceProtocol.Tcp)]
    public async Task FirstCall_JustBeforeTheCallerHearsOfTheInstance_WaitsForIt(ServiceProtocol protocol)
    {
        await using var app = await FakeApp.SayingAsync("ok");
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, protocol);
        await using var web = await StartCallerAsync(Sidecar.LongTimeouts);
        using var client = Sidecar.Client(await AddEmptyUpstreamAsync(web, protocol));

        var calling = client.GetStringAsync("/");
        await _time.ArmedAsync(TimeSpan.FromMilliseconds(10));
        await web.SetEndpointsAsync("api", ("a", api.InboundPort));

        Assert.Equal("ok", await PassingTimeAsync(calling));
    }

    [Fact]
    public async Task Calls_AfterOneHasWaitedInVain_FailAtOnce()
    {
        await using var web = await StartCallerAsync(Sidecar.LongTimeouts);
        using var client = Sidecar.Client(await AddEmptyUpstreamAsync(web, ServiceProtocol.Http));

        using var first = await PassingTimeAsync(client.GetAsync("/"));
        using var second = await client.GetAsync("/").WaitAsync(Eventually.DefaultTimeout);

        Assert.Equal((HttpStatusCode.ServiceUnavailable, HttpStatusCode.ServiceUnavailable), (first.StatusCode, second.StatusCode));
    }

    private static async Task<int> AddEmptyUpstreamAsync(Sidecar web, ServiceProtocol protocol)
    {
        var port = await web.AddUpstreamAsync("api", protocol);
        await web.MustApplyAsync(s => s with { EmptyReasons = s.EmptyReasons.Add(Cluster, "the service is not registered") });
        return port;
    }

    private Task<Sidecar> StartCallerAsync(ProxyEngineOptions options) => Sidecar.StartAsync(_certs, "web", options, time: _time);

    /// <summary>Moves the clock to each short timer that the call sets.</summary>
    private async Task<T> PassingTimeAsync<T>(Task<T> call)
    {
        await _time.FireShortTimersUntilAsync(call, TimeSpan.FromMilliseconds(250));
        return await call;
    }
}
