using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Text;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Gateways;

/// <summary>The origins number their responses, and send the request's <c>re-NAME</c> headers back as <c>NAME</c>.</summary>
public partial class ResponseCacheTests : IAsyncLifetime
{
    private const string Api = "api.default.dc1";
    private const string Shop = "shop.default.dc1";
    private const int CacheBytes = 1 << 20;

    /// <summary>Keeps a header such as <c>re-set-cookie</c> from counting as a credential of the request.</summary>
    private const string Disguise = "-to-send";

    private static readonly IngressHost AnyHost = new("*", Api);

    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _time = new(TimeProvider.System.GetUtcNow());
    private readonly List<IAsyncDisposable> _running = [];
    private readonly TaskCompletionSource _gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly int[] _ports = [FreePorts.Next(), FreePorts.Next()];
    private Sidecar _gateway = null!;
    private HttpClient _client = null!;
    private int _calls;

    protected virtual Version Version => HttpVersion.Version11;

    public async ValueTask InitializeAsync()
    {
        var options = Sidecar.LongTimeouts with { ResponseCacheBytes = CacheBytes, TrustedHops = 1, CertificateHops = 1 };
        options = options with { TrustedHeaders = [.. options.TrustedHeaders, "Client-Cert", "ssl-client-subject-dn"] };

        // Moving the clock must not close the client's connection as idle while its next request is on the way.
        options = options with { ClientKeepAlive = TimeSpan.FromHours(1), RequestIdleTimeout = TimeSpan.FromHours(1) };
        _running.Add(_gateway = await Sidecar.StartAsync(_certs, "edge", options, time: _time));
        foreach (var service in (string[])["api", "shop"])
        {
            var app = await FakeApp.StartAsync(http => RespondAsync(service, http));
            var sidecar = await Sidecar.ForAppAsync(_certs, service, app.Port);
            _running.AddRange([sidecar, app]);
            await _gateway.AddUpstreamAsync(service, ServiceProtocol.Http, ("a", sidecar.InboundPort));
        }

        await SetClusterAsync(Api, allowsAll: true);
        await SetClusterAsync(Shop, allowsAll: true);
        await OpenAsync(AnyHost);
        _client = Sidecar.Client(_ports[0], handler => handler.UseCookies = false);
    }

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        _gate.TrySetResult();
        _client.Dispose();
        foreach (var running in _running)
        {
            await running.DisposeAsync();
        }

        _certs.Dispose();
    }

    [Fact]
    public async Task Hit_KeepsHeadersAndAge_UntilTheResponseIsStale()
    {
        await OpenAsync(AnyHost with { ResponseHeaders = new() { Add = Map("x-edit", "once") } });
        using var miss = await SendAsync("/", "re-cache-control: max-age=1, s-maxage=60", "re-age: 57", "re-etag: \"v1\"");
        Assert.Equal(("api 1", "konsul; fwd=miss"), (await miss.Content.ReadAsStringAsync(), Header(miss, "cache-status")));
        await StoredAsync(1);
        _time.Advance(TimeSpan.FromSeconds(2));

        using var hit = await SendAsync("/");
        using var unchanged = await SendAsync("/", "if-none-match: \"v1\"");
        using var http2 = new HttpRequestMessage(HttpMethod.Get, "/") { Version = HttpVersion.Version20 };
        http2.VersionPolicy = HttpVersionPolicy.RequestVersionExact;
        using var overHttp2 = await _client.SendAsync(http2);

        Assert.Equal(("api 1", "api 1"), (await hit.Content.ReadAsStringAsync(), await overHttp2.Content.ReadAsStringAsync()));
        Assert.Equal(("konsul; hit", "59", "once"), (Header(hit, "cache-status"), Header(hit, "age"), Header(hit, "x-edit")));
        Assert.Equal(HttpStatusCode.NotModified, unchanged.StatusCode);
        await Eventually.TrueAsync(() => _gateway.RequestsIn(Lane.Reject) == 3, () => "hits are not recorded");
        Assert.Equal(3, _gateway.Metrics.ResponseCache.Hits.Value);
        await Eventually.TrueAsync(() => Sum("konsul_mesh_requests_total") == 4, () => "hits are missing from the request metrics");
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal("api 2", await GetAsync("/"));
    }

    [Fact]
    public async Task Response_PrivateOrNotFresh_IsNotStored()
    {
        string[] headers =
        [
            "cache-control: max-age=60, Private", "cache-control: max-age=60, private=\"x\"", "cache-control: max-age=60, no-store",
            "cache-control: max-age=60, no-cache", "cache-control: max-age=60, s-maxage=0", "cache-control: public", "set-cookie: a=b",
            "x-konsul-session: data", "vary: a, *", "age: 600, 0", "age: 9999999999", "content-type: text/event-stream", "status: 500",
            "x-auth-token: issued",
        ];
        foreach (var header in headers)
        {
            Assert.True(await GetAsync("/", $"re-{header}") != await GetAsync("/", $"re-{header}"), header);
        }
    }

    [Fact]
    public async Task Request_WithCredentials_NeitherFillsNorReadsTheCache()
    {
        await OpenAsync(AnyHost with { RequestHeaders = new() { Remove = ["authorization", "cookie"] } });
        string[] headers =
        [
            "authorization: Basic YTpi", "cookie: a=b", "x-forwarded-client-cert: URI=a", "range: bytes=0-", "cache-control: no-store",
            "x-api-key: a", "Ocp-Apim-Subscription-Key: a", "private-token: a", "x-identity: eyJhbGciOiJFUzI1NiJ9.e30.c2ln",
            "client-cert: :YQ==:", "ssl-client-subject-dn: CN=a",
        ];
        foreach (var (index, header) in headers.Index())
        {
            string[] bodies = [await GetAsync($"/{index}", header), await GetAsync($"/{index}"), await GetAsync($"/{index}", header)];
            Assert.Distinct(bodies);
            Assert.Equal(bodies[1], await GetAsync($"/{index}"));
        }
    }

    [Fact]
    public async Task Request_WithACredentialInItsQuery_IsNotCached()
    {
        Assert.NotEqual(await GetAsync("/back?code=once"), await GetAsync("/back?code=once"));
        Assert.NotEqual(await GetAsync("/?a=b&api_key=c"), await GetAsync("/?a=b&api_key=c"));
    }

    [Fact]
    public async Task Request_ThatOnlySeemsToHaveCredentials_IsCached()
    {
        string[] headers = ["referer: https://shop.test/back?code=once", "re-access-control-allow-credentials: true"];
        var first = await GetAsync("/?zipcode=1", headers);
        await StoredAsync(1);

        Assert.Equal(first, await GetAsync("/?zipcode=1", headers));
    }

    [Theory]
    [InlineData("x-original-url: /other")]
    [InlineData("x-forwarded-prefix: //other.test")]
    [InlineData("x-http-method-override: HEAD")]
    public async Task Response_ToARequestThatOverridesItsTarget_IsNotServedToOthers(string header)
    {
        var overridden = await GetAsync("/", header);
        await StoredAsync(1);

        Assert.NotEqual(overridden, await GetAsync("/"));
    }

    [Fact]
    public async Task Key_SeparatesListenersHostsTargetsRoutesAndVariants()
    {
        await RouteAsync(
            new() { Match = new() { Header = [new() { Name = "x-to", Exact = "shop" }] }, Shares = [new(Shop, RouteShare.Whole)] },
            new()
            {
                Match = new() { Header = [new() { Name = "x-to", Exact = "beta" }] },
                Shares = [new(Api, RouteShare.Whole) { RequestHeaders = new() { Set = Map("x-beta", "1") } }],
            },
            new() { Shares = [new(Api, RouteShare.Whole)] });
        string[][] requests =
        [
            ["/a"], ["/A"], ["/a?x=1&y=2"], ["/a?y=2&x=1"], ["/a?X=1&y=2"], ["/a", "host: one"], ["/a", "host: two"],
            [$"http://127.0.0.1:{_ports[1]}/a", "host: one"], ["/a", "x-to: shop"], ["/a", "x-to: beta"], ["/a", "x-forwarded-host: b"],
            ["/v", "re-vary: X-Lang", "x-lang: de"], ["/v", "re-vary: X-Lang", "x-lang: fr"], ["/v", "re-vary: X-Lang"],
        ];

        var first = await Task.WhenAll(requests.Select(r => GetAsync(r[0], r[1..])));

        Assert.Distinct(first);
        await StoredAsync(requests.Length);
        Assert.Equal(first, await Task.WhenAll(requests.Select(r => GetAsync(r[0], r[1..]))));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Key_HasTheValuesOfHeadersThatAreEditedWithVariables(bool isOnRoute)
    {
        var edit = new HeaderModifiers { Set = Map("x-user", "%REQ(x-who)%") };
        await (isOnRoute
            ? RouteAsync(new RouteRule { Shares = [new(Api, RouteShare.Whole) { RequestHeaders = edit }] })
            : OpenAsync(AnyHost with { RequestHeaders = edit }));
        var first = await GetAsync("/", "x-who: a");
        await StoredAsync(1);

        Assert.NotEqual(first, await GetAsync("/", "x-who: b"));
        Assert.NotEqual(first, await GetAsync("/"));
        Assert.Equal(first, await GetAsync("/", "x-who: a"));
    }

    [Fact]
    public async Task Split_EachServiceKeepsItsShareAndItsResponse()
    {
        await RouteAsync(new RouteRule { Shares = [new(Api, RouteShare.Whole / 2), new(Shop, RouteShare.Whole / 2)] });

        var bodies = await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => GetAsync("/")));

        Assert.Equal(["api", "shop"], bodies.Distinct().Select(body => body.Split(' ')[0]).Order());
    }

    [Fact]
    public async Task StoredResponse_StaysBehindRateLimitsAndJwtChecks()
    {
        var limit = new RateLimitRule { Name = "all", Limit = 2, Window = TimeSpan.FromDays(1), Mode = "local" };
        await _gateway.MustApplyAsync(s => s with { RateLimits = s.RateLimits.SetItem("edge", new RateLimitPolicy { Limits = [limit] }) });
        Assert.Equal(("api 1", "api 1"), (await GetAsync("/"), await GetAsync("/")));
        using var limited = await SendAsync("/");
        Assert.Equal(HttpStatusCode.TooManyRequests, limited.StatusCode);

        using var jwt = new TestJwt();
        var keys = new JsonWebKeySetConfig { Local = new() { Jwks = Convert.ToBase64String(Encoding.UTF8.GetBytes(jwt.KeySet)) } };
        var provider = new JwtProvider { Name = "idp", JsonWebKeySet = keys, Locations = [new() { Header = new() { Name = "x-token" } }] };
        var permission = new IntentionPermission { Action = "allow", Jwt = new() { Providers = [new() { Name = "idp" }] } };
        await _gateway.MustApplyAsync(s => s with { RateLimits = s.RateLimits.Clear() });
        await OpenAsync(AnyHost with { Permission = permission }, provider);
        var token = $"x-token: {jwt.Sign("ES256", """{"exp":99999999999}""")}";
        using var anonymous = await SendAsync("/");

        Assert.Equal(HttpStatusCode.Unauthorized, anonymous.StatusCode);
        Assert.Equal(("api 2", "api 3"), (await GetAsync("/", token), await GetAsync("/", token)));
    }

    [Theory]
    [InlineData("re-vary: x-other", 1)]
    [InlineData("re-vary: x-lang", 2)]
    [InlineData("re-set-cookie: a=b", 8)]
    public async Task ConcurrentMisses_ShareOnlyWhatMayBeStored(string header, int calls)
    {
        var limit = new RateLimitRule { Name = "all", Limit = 100, Window = TimeSpan.FromDays(1), Mode = "local" };
        await _gateway.MustApplyAsync(s => s with { RateLimits = s.RateLimits.SetItem("edge", new RateLimitPolicy { Limits = [limit] }) });
        var requests = Enumerable.Range(0, 8).Select(i => GetAsync("/slow", header, $"x-lang: {i % 2}")).ToList();
        await Eventually.TrueAsync(() => _gateway.Metrics.RateLimits.For("edge", "all").Allowed.Value == 8, () => "not all have arrived");
        _gate.SetResult();

        Assert.Equal((calls, calls), ((await Task.WhenAll(requests)).Distinct().Count(), _calls));
    }

    [Fact]
    public async Task Stream_PassesThroughAndHoldsUpNoOtherRequest()
    {
        using var first = await SendAsync("/stream", "re-cache-control: no-cache");
        using var second = await SendAsync("/stream", "re-cache-control: no-cache");
        using var reader = new StreamReader(await second.Content.ReadAsStreamAsync());

        Assert.Equal("api 2", await reader.ReadLineAsync());
    }

    [Fact]
    public async Task Response_FramedForTrailers_ReachesNoOtherClient()
    {
        // HTTP/2 has one framing for all clients.
        var shared = Version.Major == 1 ? "api 2" : "api 1";
        Assert.Equal(("api 1", shared), (await GetAsync("/", "te: trailers"), await GetAsync("/")));
        Assert.Equal(shared, await GetAsync("/", "te: trailers"));
    }

    [Fact]
    public async Task Response_TruncatedOrTooLarge_IsNotStored()
    {
        using var broken = await SendAsync("/stream", "x-abort: 1");
        _gate.SetResult();
        await Assert.ThrowsAsync<HttpRequestException>(() => broken.Content.ReadAsStringAsync());
        Assert.Equal("api 2\nend", await GetAsync("/stream"));

        foreach (var framing in (string[])["x-chunked: 1", "re-content-length: 200000"])
        {
            string[] bodies = [await GetAsync("/large", "x-size: 200000", framing), await GetAsync("/large", "x-size: 200000", framing)];
            Assert.Equal([200_000, 200_000], bodies.Distinct().Select(body => body.Length));
        }
    }

    [Fact]
    public async Task Size_StaysWithinTheLimit()
    {
        // A larger response is not stored while the buffer budget is constrained.
        const int Size = 60_000;
        var sized = $"x-size: {Size}";
        for (var i = 0; i < 3 * CacheBytes / Size; i++)
        {
            await GetAsync($"/{i}", sized);
            await StoredAsync(i + 1);
            Assert.InRange(Sum("konsul_proxy_response_cache_size_bytes"), Size, CacheBytes);
        }

        await Eventually.HoldsAsync("new responses displace old ones", async () =>
            await GetAsync("/new", sized) == await GetAsync("/new", sized));
    }

    [Fact]
    public async Task Purge_RemovesWhatMatches_EvenInFlight()
    {
        foreach (var path in (string[])["/a", "/a?x", "/ab", "/b"])
        {
            await GetAsync(path, "host: one");
            await GetAsync(path, "host: two:80");
        }

        await StoredAsync(8);
        Assert.Equal(2, _gateway.Engine.PurgeResponseCache("ONE", "/a", null));
        Assert.Equal(3, _gateway.Engine.PurgeResponseCache("two", null, "/a"));
        Assert.Equal(("api 5", "api 9"), (await GetAsync("/ab", "host: one"), await GetAsync("/a", "host: one")));
        await StoredAsync(9);

        using var inFlight = await SendAsync("/stream");
        Assert.Equal(4, _gateway.Engine.PurgeResponseCache(null, null, null));
        _gate.SetResult();
        Assert.Equal(("api 10\nend", "api 11\nend"), (await inFlight.Content.ReadAsStringAsync(), await GetAsync("/stream")));
    }

    private static ImmutableSortedDictionary<string, string> Map(string name, string value) =>
        ImmutableSortedDictionary<string, string>.Empty.Add(name, value);

    private static string Header(HttpResponseMessage response, string name) => response.Headers.GetValues(name).Single();

    private async Task RespondAsync(string service, HttpContext http)
    {
        var (request, response, body) = (http.Request, http.Response, $"{service} {Interlocked.Increment(ref _calls)}");
        response.Headers.CacheControl = request.Headers.ContainsKey("re-expires") ? default(string) : "max-age=600";
        response.Headers.Date = _time.GetUtcNow().ToString("r", CultureInfo.InvariantCulture);
        foreach (var (name, value) in request.Headers.Where(h => h.Key.StartsWith("re-", StringComparison.Ordinal)))
        {
            response.Headers[name[3..].Replace(Disguise, "", StringComparison.Ordinal)] = value;
        }

        response.StatusCode = int.Parse(request.Headers["re-status"].FirstOrDefault() ?? "200", CultureInfo.InvariantCulture);
        if (request.Headers.IfNoneMatch == "\"current\"")
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }

        if (request.Path == "/stream")
        {
            await response.WriteAsync($"{body}\n");
            body = "end";
        }

        await (request.Path.Value is "/stream" or "/slow" ? _gate.Task : Task.CompletedTask);
        if (request.Headers.ContainsKey("x-abort"))
        {
            http.Abort();
        }

        var size = int.Parse(request.Headers["x-size"].FirstOrDefault() ?? "0", CultureInfo.InvariantCulture);
        await response.WriteAsync(body.PadRight(size));
    }

    private Task OpenAsync(IngressHost host, params JwtProvider[] providers) => _gateway.MustApplyAsync(s => s with
    {
        Gateway = new()
        {
            Address = "127.0.0.1",
            Ingress = [.. _ports.Select(port => new IngressPort(port, ServiceProtocol.Http, null, [host]))],
            TokenProviders = [.. providers],
        },
    });

    private Task SetClusterAsync(string name, bool allowsAll, params ImmutableArray<string> failover) => _gateway.MustApplyAsync(s =>
        s with { Clusters = s.Clusters.SetItem(name, s.Clusters[name] with { AllowsAllRequests = allowsAll, Failover = failover }) });

    private Task RouteAsync(params ImmutableArray<RouteRule> rules) =>
        _gateway.MustApplyAsync(s => s with { RouteTables = s.RouteTables.SetItem(Api, new RouteTable(Api, rules)) });

    /// <summary>A miss is counted once its response has been stored.</summary>
    private Task StoredAsync(int misses) =>
        Eventually.TrueAsync(() => _gateway.Metrics.ResponseCache.Misses.Value == misses, () => $"not {misses} misses");

    private double Sum(string metric) =>
        _gateway.MetricLines(metric).Sum(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));

    private async Task<HttpResponseMessage> SendAsync(string target, params string[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, target);
        (request.Version, request.VersionPolicy) = (Version, HttpVersionPolicy.RequestVersionExact);
        foreach (var header in headers.Select(h => h.Split(": ", 2)))
        {
            var needsDisguise = header[0].StartsWith("re-", StringComparison.Ordinal) && header[0].Split('-')[^1] is
                "cookie" or "session" or "token" or "credentials";
            Assert.True(request.Headers.TryAddWithoutValidation(needsDisguise ? header[0] + Disguise : header[0], header[1]));
        }

        return await _client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }

    private async Task<string> GetAsync(string target, params string[] headers)
    {
        using var response = await SendAsync(target, headers);
        return await response.Content.ReadAsStringAsync();
    }

    public sealed class OverHttp2 : ResponseCacheTests
    {
        protected override Version Version => HttpVersion.Version20;
    }
}
