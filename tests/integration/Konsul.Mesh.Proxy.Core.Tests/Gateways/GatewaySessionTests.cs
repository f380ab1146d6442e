using System.Globalization;
using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Gateways.Ingress;
using Konsul.Mesh.Proxy.Core.Tests.Traffic;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Gateways;

/// <summary>Two gateways in front of an app that counts a caller's visits in his session.</summary>
public class GatewaySessionTests : IAsyncLifetime
{
    private readonly CertFactory _certs = new();
    private readonly List<IAsyncDisposable> _running = [];
    private readonly CookieContainer _cookies = new();
    private readonly List<int> _ports = [];
    private RedisProcess _redis = null!;
    private HttpClient _browser = null!;

    protected virtual Version Version => HttpVersion.Version11;

    public async ValueTask InitializeAsync()
    {
        Assert.SkipWhen(RedisProcess.Program is null, "redis-server is not installed.");
        _redis = await RedisProcess.StartAsync();
        var app = await FakeApp.StartAsync(CountAsync);
        var shop = await Sidecar.ForAppAsync(_certs, "shop", app.Port);
        _running.AddRange([_redis, app, shop]);
        for (var i = 0; i < 2; i++)
        {
            var options = Sidecar.LongTimeouts with
            {
                Redis = new RedisOptions { Addresses = [_redis.Address], Timeout = TimeSpan.FromMinutes(1) },
                SessionLifetime = TimeSpan.FromMinutes(30),
            };
            var gateway = await Sidecar.StartAsync(_certs, "way-in", options);
            _running.Add(gateway);
            await gateway.AddUpstreamAsync("shop", ServiceProtocol.Http, ("a", shop.InboundPort));
            var port = FreePorts.Next();
            await gateway.MustApplyAsync(s => s with
            {
                Gateway = new Model.Snapshots.Gateway { Address = "127.0.0.1", Ingress = [new IngressPort(port, ServiceProtocol.Http, null, [new IngressHost("*", "shop.default.dc1")])] },
            });
            await Eventually.HoldsAsync(
                "the gateway reaches Redis", () => Task.FromResult(gateway.Engine.RateLimits.Describe().Redis == "up"));
            _ports.Add(port);
        }

        _browser = new HttpClient(new SocketsHttpHandler { CookieContainer = _cookies, UseProxy = false });
        (_browser.DefaultRequestVersion, _browser.DefaultVersionPolicy) = (Version, HttpVersionPolicy.RequestVersionExact);
    }

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        _browser?.Dispose();
        foreach (var running in Enumerable.Reverse(_running))
        {
            await running.DisposeAsync();
        }

        _certs.Dispose();
    }

    [Fact]
    public async Task Session_MadeAtOneGateway_IsServedByTheOtherAndEndsWhenTheAppSaysSo()
    {
        Assert.Equal("visit 1", await VisitAsync(0));
        Assert.Equal("visit 2", await VisitAsync(1));
        Assert.Equal("visit 3", await VisitAsync(0));
        var cookie = Assert.Single(_cookies.GetAllCookies());
        Assert.True(cookie.HttpOnly);
        var other = (Sidecar)_running[^1];
        await Eventually.TrueAsync(
            () => other.MetricLines("konsul_proxy_sessions_active") is ["konsul_proxy_sessions_active 1"], () => "no count");
        Assert.Equal(["konsul_proxy_redis_connections 1"], other.MetricLines("konsul_proxy_redis_connections"));
        Assert.Equal((_redis.Address, ""), (other.Engine.RateLimits.RedisStatus?.Address, other.Engine.RateLimits.RedisStatus?.Error));
        var (edge, _) = await other.EdgeAsync(s => s.Requests == 1);
        Assert.Equal((false, "way-in", "shop"), (edge.IsInbound, edge.Source, edge.Destination));

        Assert.Equal("bye", await VisitAsync(1, "/logout"));
        Assert.Equal("visit 1", await VisitAsync(0));
        Assert.NotEqual(cookie.Value, Assert.Single(_cookies.GetAllCookies()).Value);
    }

    [Fact]
    public async Task Session_Forged_IsIgnored()
    {
        _cookies.Add(new Cookie(GatewaySessions.Cookie, "mine", "/", "127.0.0.1"));
        _browser.DefaultRequestHeaders.Add(GatewaySessions.Header, "41");
        _browser.DefaultRequestHeaders.Add("x_konsul-session", "41");

        Assert.Equal("visit 1", await VisitAsync(0));
        Assert.NotEqual("mine", Assert.Single(_cookies.GetAllCookies()).Value);
    }

    /// <summary>Shows the cookie if it got one: it must not.</summary>
    private static Task CountAsync(HttpContext context)
    {
        if (context.Request.Path == "/logout")
        {
            context.Response.Headers[GatewaySessions.Header] = "";
            return context.Response.WriteAsync("bye");
        }

        var visits = int.Parse(context.Request.Headers[GatewaySessions.Header].ToString() is { Length: > 0 } known ? known : "0", CultureInfo.InvariantCulture) + 1;
        context.Response.Headers[GatewaySessions.Header] = visits.ToString(CultureInfo.InvariantCulture);
        return context.Response.WriteAsync($"visit {visits}{context.Request.Headers.Cookie}");
    }

    private Task<string> VisitAsync(int gateway, string path = "/") => _browser.GetStringAsync(new Uri($"http://127.0.0.1:{_ports[gateway]}{path}"));

    public sealed class OverHttp2 : GatewaySessionTests
    {
        protected override Version Version => HttpVersion.Version20;
    }
}
