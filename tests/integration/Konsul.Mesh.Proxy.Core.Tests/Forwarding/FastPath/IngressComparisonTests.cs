using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;
using static Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness.LaneRun;
using static Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.PolicyComparisonTests;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>A request through an ingress gateway stays on the fast path and is treated as on the general path.</summary>
public class IngressComparisonTests
{
    private const string Forged =
        "x-forwarded-for: 192.0.2.1, 192.0.2.2 | X-Forwarded-For: 192.0.2.3 | x_forwarded_for: 192.0.2.4 | x-forwarded-proto: ftp | "
        + "forwarded: for=a | x-real-ip: 192.0.2.5 | x_real_ip: 192.0.2.6 | x-forwarded-host: a | x-forwarded-port: 1";

    private const string GetGzip = "GET / | accept-encoding: br, gzip";
    private const string Html = "200 OK | content-type: text/html; charset=utf-8";

    private static readonly IngressHost Api = new("api.example.com", LanePair.Cluster);

    protected virtual int Client => 1;

    [Fact]
    public Task BrowserNavigation() => LaneComparison.RunAsync(new(Client) { IsIngress = true }, async run =>
    {
        var cookies = Client == 2 ? "cookie: a=1 | cookie: b=2" : "cookie: a=1; b=2";
        var client = await run.SendAsync(
            $"GET / | upgrade-insecure-requests: 1 | sec-fetch-mode: navigate | {cookies} | priority: u=0, i | te: trailers");
        var app = await run.AcceptAsync(client);
        app.Send(Ok, "ok");

        await client.CompleteAsync("ok");
        Assert.Equal(("a=1; b=2", "u=0, i"), (app.Head!["cookie"], app.Head["priority"]));
    });

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 0)]
    [InlineData(true, 2)]
    public Task HostRoutingAndHeaders(bool usesTls, int trustedHops) =>
        LaneComparison.RunAsync(new(Client) { Options = o => o with { TrustedHops = trustedHops } }, async run =>
        {
            var edits = Edits(add: "x-edit", set: "x-forwarded-port", remove: "x-secret");
            await OpenAsync(run, usesTls, [Api with { RequestHeaders = edits, ResponseHeaders = edits }]);
            await run.Pair.RouteAsync(
                new RouteRule
                {
                    Match = new()
                    {
                        Header = [new() { Name = "x-forwarded-proto", Exact = "https" }, new() { Name = "x-edit", Exact = "added" }],
                    },
                    Shares = [LanePair.All with { RequestHeaders = Edits(add: "x-route"), ResponseHeaders = Edits(set: "x-edit") }],
                },
                new RouteRule { Shares = [LanePair.All] });

            var forged = Client == 2 ? Forged.ToLowerInvariant() : Forged;
            var (_, app) = await run.ForwardAsync($"GET /a%40b | host: API.example.com:443 | x-secret: 1 | {forged}");
            await run.ForwardAsync("GET / | host: api.example.com | x-forwarded-for: 192.0.2.1", response: "500 Oops | x-secret: 1");
            await run.ForwardAsync("POST / | host: api.example.com | x-edit: 1", Body(100_000), responseBody: Body(100_000));
            await run.StatusAsync("GET / | host: api.example.com.");

            Assert.Equal(trustedHops == 0 ? "127.0.0.1" : "192.0.2.2, 192.0.2.3, 127.0.0.1", app.Head!["x-forwarded-for"]);
            Assert.Equal(404, await run.StatusAsync("GET / | host: other.example.com"));
            run.AllowFallback();
            await run.ForwardAsync("GET / | host: api.example.com | x-forwarded-client-cert: URI=forged");
        });

    [Fact]
    public Task Host_ThatTheServerNameDoesNotCover_Gets421() => LaneComparison.RunAsync(new(Client), async run =>
    {
        // Hosts of one cluster share a service, so the second needs a cluster of its own.
        await run.Pair.Web.AddUpstreamAsync("shop", ServiceProtocol.Http);
        await OpenAsync(run, usesTls: true, [Api, Api with { Host = "*.api.example.com" }, new("shop.example.com", "shop.default.dc1")]);

        Assert.Equal(200, await run.StatusAsync("GET / | host: api.example.com"));
        Assert.Equal(421, await run.StatusAsync("GET / | host: shop.example.com"));
        Assert.Equal(200, await run.StatusAsync("GET / | host: eu.api.example.com"));
    });

    [Fact]
    public Task Retry_AppliesThePolicyOnce()
    {
        var (token, keys) = (Token(Issuer), KeysOf(Issuer));
        var setup = new LaneSetup(Client) { UsesRealTime = true, Options = o => o with { TrustedHops = 1 } };
        return LaneComparison.RunAsync(setup, async run =>
        {
            var edits = Edits(add: "x-edit");
            await OpenAsync(
                run, usesTls: true, [Api with { RequestHeaders = edits, ResponseHeaders = edits, Permission = Permission() }], keys);
            await run.Pair.RouteAsync(
                new RouteRule { Shares = [LanePair.All], Retry = new RetryPolicy { NumRetries = 1, OnStatusCodes = [503] } });
            await LimitAsync(run, 2);
            var request = $"PUT / | host: api.example.com | authorization: Bearer {token} | x-forwarded-for: 192.0.2.1 | content-length: #";
            foreach (var responses in new[] { ["503 Down", "200 OK"], new[] { "200 OK | x-odd: a\tb" } })
            {
                var client = await run.SendAsync(request, "hello");
                foreach (var response in responses)
                {
                    var app = await run.AcceptAsync(client);
                    await app.CompleteAsync("hello");
                    app.Send(response, "ok");
                }

                await client.CompleteAsync("ok");
            }

            Assert.Equal(429, await run.StatusAsync(request, "hello"));
        });
    }

    /// <summary>The path is chosen before the edit, and this fixed response needs the general one.</summary>
    [Fact]
    public Task Route_ThatMatchesAHeaderAddedByTheGateway_Applies() => LaneComparison.RunAsync(new(Client), async run =>
    {
        await OpenAsync(run, usesTls: false, [Api with { RequestHeaders = Edits(add: "x-edit") }]);
        await run.Pair.RouteAsync(
            new RouteRule { Match = new() { PathExact = "/fast" }, Shares = [LanePair.All] },
            new RouteRule
            {
                Match = new() { Header = [new() { Name = "x-edit", Exact = "added" }] },
                Response = LanePair.ResponseOnTheGeneralPath(418),
            },
            new RouteRule { Shares = [LanePair.All] });

        Assert.Equal(200, await run.StatusAsync("GET /fast | host: api.example.com"));
        Assert.Equal(418, await run.StatusAsync("GET / | host: api.example.com"));
    });

    [Fact]
    public Task ResponseHeaders_ApplyToTheGatewaysOwnResponses()
    {
        var (token, keys) = ($" | authorization: Bearer {Token(Issuer)}", KeysOf(Issuer));
        return LaneComparison.RunAsync(new(Client), async run =>
        {
            await OpenAsync(run, usesTls: false, [Api with { Permission = Permission(), ResponseHeaders = Edits(add: "x-edit") }], keys);
            await LimitAsync(run, 1);
            await run.ForwardAsync($"GET / | host: api.example.com{token}");

            foreach (var (request, status) in new[] { ($"GET /{token}", 429), ("GET /", 401), ("GET /%zz", 400) })
            {
                var response = await (await run.SendAsync($"{request} | host: api.example.com")).HeadAsync();
                Assert.Equal((status, "added"), (response.Status, response["x-edit"]));
            }
        });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Hosts_ThatDifferInTheirPort_AreRoutedByIt(bool usesTls) => LaneComparison.RunAsync(new(Client), async run =>
    {
        await run.Pair.Web.AddUpstreamAsync("empty", ServiceProtocol.Http);
        await OpenAsync(run, usesTls, [Api, new("api.example.com:9443", "empty.default.dc1")]);

        foreach (var (port, status) in new[] { ("", 200), (":9443", 503), (".:09443", 503), (":8443", 200) })
        {
            Assert.Equal(status, await run.StatusAsync($"GET / | host: api.example.com{port}"));
        }
    });

    [Fact]
    public Task TokensAndRateLimits()
    {
        var (good, poor, keys) = (Token(Issuer), Token(Issuer, role: "user"), KeysOf(Issuer));
        return LaneComparison.RunAsync(new(Client) { Options = o => o with { TrustedHops = 1 } }, async run =>
        {
            await OpenAsync(run, usesTls: false, [Api with { Permission = Permission(), ResponseHeaders = Edits(add: "x-edit") }], keys);
            await LimitAsync(run, 2);

            foreach (var (token, caller, status) in
                new[] { ("", 1, 401), (poor, 1, 403), (good, 1, 200), (good, 1, 200), (good, 1, 429), (good, 2, 200) })
            {
                var fields = $"authorization: Bearer {token}".Trim() + $" | x_claims: forged | x-forwarded-for: 192.0.2.{caller}";
                Assert.Equal(status, await run.StatusAsync($"GET / | host: api.example.com | {fields}"));
            }
        });
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public Task Compression_OfWholeAndStreamedBodies(int appVersion) => LaneComparison.RunAsync(Compressing(appVersion), async run =>
    {
        const string Described = "etag: \"1\" | accept-ranges: bytes | content-digest: a | vary: Cookie";
        foreach (var length in new[] { 1024, 5000, 70_000, 1_000_000 })
        {
            foreach (var framing in new[] { " | content-length: #", "" })
            {
                var head = await FetchAsync(run, GetGzip, $"{Html} | {Described}{framing}", Body(length));
                Assert.Equal(("gzip", "W/\"1\""), (head["content-encoding"], head["etag"]));
                Assert.Equal((null, null, null), (head["content-length"], head["accept-ranges"], head["content-digest"]));
            }
        }

        await FetchAsync(run, GetGzip, $"{Html} | x-odd: a\tb", Body(5000));
        await FetchAsync(run, GetGzip, Html, Body(5000), trailers: "x-sum: 1");
        await FetchAsync(run, $"{GetGzip} | te: trailers", Html, Body(5000), trailers: "x-sum: 1");
    });

    [Fact]
    public Task Compression_LeavesOtherResponsesAlone() => LaneComparison.RunAsync(Compressing(), async run =>
    {
        (string Request, string Response, int Length, string? Vary)[] cases =
        [
            (GetGzip, $"{Html} | content-length: #", 1023, null),
            (GetGzip, $"{Html} | cache-control: public, No-Transform", 5000, null),
            (GetGzip, $"{Html} | x-accel-buffering: no", 5000, null),
            (GetGzip, $"{Html} | content-encoding: br", 5000, null),
            (GetGzip, $"{Html} | trailer: x-sum", 5000, null),
            (GetGzip, "200 OK | content-type: text/event-stream", 5000, null),
            (GetGzip, "200 OK | content-type: image/png", 5000, null),
            (GetGzip, "206 Partial Content | content-type: text/html", 5000, null),
            ("GET /", $"{Html} | content-length: #", 2000, "Accept-Encoding"),
            ("GET / | accept-encoding: gzip;q=0, *", Html, 5000, "Accept-Encoding"),
        ];
        foreach (var (request, response, length, vary) in cases)
        {
            var (client, _) = await run.ForwardAsync(request, response: response, responseBody: Body(length));
            Assert.Equal(vary, client.Head!["vary"]);
        }
    });

    [Fact]
    public Task Compression_OfAResponseWithoutABody_DescribesTheClientsCopy() => LaneComparison.RunAsync(Compressing(), async run =>
    {
        const string NotModified = "304 Not Modified | etag: \"1\"";
        var head = await FetchAsync(run, "HEAD / | accept-encoding: gzip", $"{Html} | content-length: 5000", "");
        var compressed = await FetchAsync(run, $"{GetGzip} | if-none-match: W/\"1\"", NotModified, "");
        var plain = await FetchAsync(run, $"{GetGzip} | if-none-match: \"1\"", NotModified, "");
        var unasked = await FetchAsync(run, "GET / | if-none-match: \"1\"", NotModified, "");

        Assert.Equal("\"1\"", unasked["etag"]);
        Assert.Equal(("gzip", null), (head["content-encoding"], head["content-length"]));
        Assert.Equal(("W/\"1\"", "Accept-Encoding", "\"1\""), (compressed["etag"], compressed["vary"], plain["etag"]));
    });

    [Theory]
    [InlineData("")]
    [InlineData(" | content-length: 3000")]
    public Task Compression_HoldsNothingBack_AndHidesNoFailure(string framing) => LaneComparison.RunAsync(Compressing(), async run =>
    {
        var client = await run.SendAsync(GetGzip);
        var app = await run.AcceptAsync(client);

        app.Begin(Html + framing, "first");
        await client.ReceiveContentAsync("first");
        app.Write("second");
        await client.ReceiveContentAsync("firstsecond");
        app.Abort();

        Assert.False(await client.EndAsync());
    });

    private static async Task<Message> FetchAsync(LaneRun run, string request, string response, string body, string trailers = "")
    {
        var client = await run.SendAsync(request);
        (await run.AcceptAsync(client)).Send(response, body, trailers);
        Assert.True(await client.EndAsync());
        await client.ReceiveContentAsync(body);
        return client.Head!;
    }

    private LaneSetup Compressing(int appVersion = 1) =>
        new(Client, appVersion) { IsIngress = true, Options = o => o with { CompressesResponses = true } };

    private static Task LimitAsync(LaneRun run, int perClient)
    {
        var rule = new RateLimitRule { Name = "ip", Limit = perClient, Window = TimeSpan.FromDays(1), Mode = "local", Key = ["client-ip"] };
        return run.Pair.Web.MustApplyAsync(
            s => s with { RateLimits = s.RateLimits.SetItem("web", new RateLimitPolicy { Limits = [rule] }) });
    }

    /// <summary>Makes the source an ingress gateway, and the client connect to it.</summary>
    private static async Task OpenAsync(LaneRun run, bool usesTls, IngressHost[] hosts, JsonWebKeySetConfig? keys = null)
    {
        var port = new IngressPort(0, ServiceProtocol.Http, usesTls ? new GatewayTls { Enabled = true } : null, [.. hosts]);
        await run.Pair.Web.MustApplyAsync(s => s with
        {
            Gateway = new() { Address = "127.0.0.1", Ingress = [port], TokenProviders = keys is null ? [] : [Provider(keys)] },
        });
        run.Reconnect(run.Pair.Web.Port("ingress:0"), usesTls ? Api.Host : null);
    }

    public sealed class OverHttp2 : IngressComparisonTests
    {
        protected override int Client => 2;
    }
}
