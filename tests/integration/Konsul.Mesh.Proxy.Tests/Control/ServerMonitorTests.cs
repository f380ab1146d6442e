using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.Wire.Streaming;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Tests.Control;

public sealed class ServerMonitorTests : IAsyncLifetime
{
    private readonly CertFactory _certificates = new();
    private readonly ManualTimeProvider _time = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly List<(FakeServer Server, FaultyRelay Relay)> _servers = [];
    private ServerPool _pool = null!;
    private DiscoveryClient _discovery = null!;
    private Task _running = Task.CompletedTask;

    public async ValueTask InitializeAsync()
    {
        for (var i = 0; i < 2; i++)
        {
            var server = await FakeServer.StartAsync(_certificates);
            (server.Resources, server.HasLeader) = (server.WebResources(1, 2, 3), true);
            _servers.Add((server, new FaultyRelay(server.Port)));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _pool.Dispose();
        foreach (var (server, relay) in _servers)
        {
            relay.Dispose();
            await server.DisposeAsync();
        }

        _certificates.Dispose();
    }

    [Theory]
    [InlineData("silent")]
    [InlineData("no leader")]
    public async Task Run_ServerFails_MovesTheStreamToOneThatWorks(string fault)
    {
        var transportTime = fault == "silent" ? _time : TimeProvider.System;
        var first = await StartAsync(transportTime, _servers[0].Relay, _servers[1].Relay);

        if (fault == "silent")
            _servers[first].Relay.Freeze();
        else
            _servers[first].Server.HasLeader = false;

        await AdvanceUntilAsync("the stream moved", () => !_servers[1 - first].Server.ClientIds.IsEmpty);
    }

    [Fact]
    public async Task Run_SilentServerBehindALoadBalancer_ReconnectsToTheSameAddress()
    {
        using var balancer = new FaultyRelay(_servers[0].Relay.Port);
        await StartAsync(_time, balancer);

        _servers[0].Relay.Freeze();
        balancer.Target = _servers[1].Relay.Port;

        await AdvanceUntilAsync("the stream moved", () => !_servers[1].Server.ClientIds.IsEmpty);
    }

    [Fact]
    public async Task Run_ResumedStreamGetsNoResponseWhileChecksPass_OpensAnother()
    {
        var (server, relay) = _servers[0];
        await StartAsync(TimeProvider.System, relay);
        server.IgnoresStreams = true;
        _pool.Reset(_pool.Link(relay.Address));
        await Eventually.TrueAsync(() => server.ClientIds.Count == 2, () => _discovery.State);
        server.IgnoresStreams = false;

        await _time.AdvanceUntilAsync("a new stream is open", TimeSpan.FromSeconds(1), () => _discovery.State.Connected);
    }

    [Fact]
    public async Task Run_NoReplacementWorks_KeepsTheStreamAndShowsItAsDisconnected()
    {
        var first = await StartAsync(_time, _servers[0].Relay, _servers[1].Relay);

        _servers.ForEach(s => s.Relay.Freeze());
        await AdvanceUntilAsync("the other server was tried", () => _servers[1 - first].Relay.Connections > 0);
        await AdvanceUntilAsync("the silence is shown", () => !_discovery.State.Connected);
        _servers[first].Relay.Thaw();

        await Eventually.TrueAsync(() => _discovery.State.Connected, () => _discovery.State);
        Assert.Single(_servers[first].Server.ClientIds);
    }

    [Fact]
    public async Task Run_SilentServerSendsAgainButReceivesNothing_MovesTheStreamAndFailsItsRequests()
    {
        var first = await StartAsync(_time, _servers[0].Relay, _servers[1].Relay);
        var ((server, relay), other) = (_servers[first], _servers[1 - first]);
        server.OnRequest = async (context, _) =>
        {
            while (true)
            {
                await context.Response.Body.WriteAsync(new byte[1], context.RequestAborted);
                await Task.Delay(5, context.RequestAborted);
            }
        };
        var link = _pool.Link(relay.Address);
        using var request = new HttpRequestMessage();
        using var endless = await link.SendAsync(request, "/v1/agent/monitor", _stop.Token);
        _servers.ForEach(s => s.Relay.Freeze());
        await AdvanceUntilAsync("the silence is shown", () => !_discovery.State.Connected);

        var pending = link.HasLeaderAsync(_stop.Token);
        var received = link.Activity.LastReceived;
        relay.ThawResponses();
        await AdvanceUntilAsync("the server is heard", () => link.Activity.LastReceived > received);
        other.Relay.Thaw();

        await AdvanceUntilAsync("the stream moved", () => !other.Server.ClientIds.IsEmpty);
        await Eventually.TrueAsync(() => pending.IsFaulted, () => pending.Status);
    }

    [Fact]
    public async Task Heartbeat_TimesOut_LeavesTheConnectionOpen()
    {
        var (server, relay) = _servers[0];
        _pool = Pool(_time, relay);
        var (api, link) = (new ServerApi(_pool, "", _time), _pool.Link(relay.Address));
        server.OnRequest = async (context, _) =>
        {
            await Task.Delay(Timeout.Infinite, context.RequestAborted);
            return true;
        };

        var heartbeat = api.HeartbeatAsync("konsul-app:web", "passing", "", default, _stop.Token);
        await server.RequestAsync("PUT");
        await _time.FireAsync(TimeSpan.FromSeconds(15));

        Assert.StartsWith("no response", (await heartbeat).Reason, StringComparison.Ordinal);
        Assert.Same(link, _pool.Link(relay.Address));
    }

    private Task AdvanceUntilAsync(string what, Func<bool> condition) =>
        _time.AdvanceUntilAsync(what, TimeSpan.FromMilliseconds(250), condition);

    private ServerPool Pool(TimeProvider transportTime, params FaultyRelay[] relays) => new(
        [.. relays.Select(relay => new HostPort("127.0.0.1", relay.Port))],
        new ServerTrust(_certificates.Bundle, null, TimeProvider.System, NullLogger.Instance), null, _time, NullLogger.Instance)
    {
        TransportTime = transportTime,
    };

    /// <returns>The index of the server that got the stream.</returns>
    private async Task<int> StartAsync(TimeProvider transportTime, params FaultyRelay[] relays)
    {
        _pool = Pool(transportTime, relays);
        _discovery = new DiscoveryClient(new DiscoveryClientOptions
        {
            Node = new ProxyNode(),
            Servers = _pool.Addresses,
            Dial = _pool.Dial,
            Apply = _ => default,
            ProbeInterval = TimeSpan.FromHours(1),
        });
        _running = Task.WhenAll(
            _discovery.RunAsync(_stop.Token), new ServerMonitor(_pool, _discovery, _discovery.RetryNow, _time).RunAsync(_stop.Token));
        await Eventually.TrueAsync(() => _discovery.State.Version > 0, () => _discovery.State);
        return _servers.FindIndex(s => !s.Server.ClientIds.IsEmpty);
    }
}
