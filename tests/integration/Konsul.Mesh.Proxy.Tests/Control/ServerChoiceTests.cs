using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Identity;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.Wire.Streaming;
using Konsul.Mesh.Wire.V1;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Tests.Control;

/// <summary>Which of several servers gets a call.</summary>
public sealed class ServerChoiceTests : IAsyncLifetime
{
    private static readonly RegistrationVersion Registered = new(1, 2);

    private readonly CertFactory _certificates = new();
    private FakeServer _first = null!;
    private FakeServer _streaming = null!;

    public async ValueTask InitializeAsync()
    {
        (_first, _streaming) = (await FakeServer.StartAsync(_certificates), await FakeServer.StartAsync(_certificates));
        _first.OnRequest = _streaming.OnRequest = (context, _) =>
        {
            context.Response.Headers[RegistrationVersion.Header] = Registered.ToString();
            return Task.FromResult(true);
        };
    }

    public async ValueTask DisposeAsync()
    {
        await _first.DisposeAsync();
        await _streaming.DisposeAsync();
        _certificates.Dispose();
    }

    [Fact]
    public async Task Send_WhileTheIdentityIsSet_NoRequestFails()
    {
        using var pool = Pool(_first.Port);
        var identity = new StaticIdentitySource(_certificates.Identity("web"));
        var sent = 0;
        var senders = Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Run(async () =>
        {
            while (Interlocked.Increment(ref sent) <= 200)
            {
                using var request = new HttpRequestMessage(HttpMethod.Put, (Uri?)null) { Content = new StringContent("value") };
                using var response = await pool.SendAsync(request, "/v1/kv/a", CancellationToken.None);
                if (sent % 10 == 0)
                    pool.UseIdentity(identity);
            }
        })));

        await senders;

        Assert.Equal(200, _first.Requests.Count);
    }

    [Fact]
    public async Task Heartbeat_GoesToTheServerOfTheStream_UnlessItHasNoRegistrationVersion()
    {
        using var pool = Pool(_first.Port, _streaming.Port);
        var api = Api(pool);

        await HeartbeatAsync(api, Registered);
        Assert.Equal((0, 1), (_first.Requests.Count, _streaming.Requests.Count));
        Assert.NotEqual(0, pool.Link(_streaming.Address).LastHeartbeat);

        await HeartbeatAsync(api, default);
        Assert.Equal((1, 1), (_first.Requests.Count, _streaming.Requests.Count));
    }

    [Fact]
    public async Task Heartbeat_ServerOfTheStreamLacksTheRegistration_GoesToThePreferredOneFromThenOn()
    {
        _streaming.OnRequest = (context, _) =>
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
            return Task.FromResult(true);
        };
        using var pool = Pool(_first.Port, _streaming.Port);
        var api = Api(pool);

        await HeartbeatAsync(api, Registered);
        await HeartbeatAsync(api, Registered);

        Assert.Equal((2, 1), (_first.Requests.Count, _streaming.Requests.Count));
    }

    [Fact]
    public async Task Send_PreferredServerRefusesTheConnection_UsesTheNextOne()
    {
        using var pool = Pool(FreePorts.Next(), _first.Port);
        using var request = new HttpRequestMessage(HttpMethod.Put, (Uri?)null) { Content = new StringContent("value") };

        using var response = await pool.SendAsync(request, "/v1/kv/key", CancellationToken.None);

        Assert.Equal("value", Assert.Single(_first.Requests).Body);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("external", false)]
    [InlineData("", true)]
    public async Task Sign_LeafIsFutureDated_AsksAnotherServer(string service, bool isLoadBalanced)
    {
        _first.ClockSkew = TimeSpan.FromHours(2);
        using var balancer = new FaultyRelay(_first.Port);
        using var pool = isLoadBalanced ? Pool(balancer.Port) : Pool(_first.Port, _streaming.Port);
        await pool.Link(pool.Preferred).HasLeaderAsync(CancellationToken.None);
        balancer.Target = _streaming.Port;
        using var stop = new CancellationTokenSource();
        var identity = new IdentityClient(
            new GatedSigner(pool, Task.CompletedTask, new ProxyNode(), service), new IdentityOptions(), TimeProvider.System,
            SystemRandom.Instance, NullLogger<IdentityClient>.Instance);

        var running = identity.RunAsync(stop.Token);
        await Eventually.HoldsAsync("a leaf arrives or the retries fail", () =>
        {
            identity.RetryNow();
            return Task.FromResult(identity.Current is not null || identity.Failures > 5);
        });
        await stop.CancelAsync();
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        Assert.NotNull(identity.Current);
    }

    [Fact]
    public async Task Send_HandshakeFails_NamesTheReason()
    {
        using var impostor = _certificates.Impostor();
        await using var server = await FakeServer.StartAsync(impostor);
        using var pool = Pool(server.Port);

        var error = await Assert.ThrowsAsync<HttpRequestException>(() => pool.Link(pool.Preferred).HasLeaderAsync(CancellationToken.None));

        Assert.StartsWith("TLS handshake failed: No chain to a root", error.Message, StringComparison.Ordinal);
    }

    private static async Task HeartbeatAsync(ServerApi api, RegistrationVersion version) =>
        Assert.True((await api.HeartbeatAsync("konsul-app:web", "passing", "", version, CancellationToken.None)).IsSuccess);

    private ServerPool Pool(params int[] ports) => new(
        [.. ports.Select(port => new HostPort("127.0.0.1", port))],
        new ServerTrust(_certificates.Bundle, null, TimeProvider.System, NullLogger.Instance),
        null, TimeProvider.System, NullLogger.Instance);

    private ServerApi Api(ServerPool pool) => new(pool, "", TimeProvider.System)
    {
        Discovery = new DiscoveryClient(new DiscoveryClientOptions
        {
            Node = new ProxyNode(),
            Servers = [_streaming.Address],
            Dial = pool.Dial,
            Apply = _ => default,
        }),
    };
}
