using System.Collections.Immutable;
using System.Text;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http1;
using Konsul.Mesh.TestKit;
using static Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness.LaneRun;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>Header edits, rewrites, balancing and JWT intentions stay on the fast path and act as on the general path.</summary>
public sealed class PolicyComparisonTests
{
    internal static readonly TestJwt Issuer = new();

    private static readonly TestJwt OtherIssuer = new();

    public static TheoryData<int, int> SameVersions => LaneSetup.SameVersions;

    [Theory]
    [MemberData(nameof(SameVersions))]
    public Task HeaderEdits(int client, int app) => LaneComparison.RunAsync(new(client, app), async run =>
    {
        HeaderModifiers[] plain =
        [
            Edits(add: "X-Edit"), Edits(set: "X-Edit"), Edits(remove: "X-EDIT"), Edits("x-edit", "x-edit", "x-edit"),
            Edits(add: "set-cookie", set: "server", remove: "cookie"), Edits(add: "content-length", set: "transfer-encoding", remove: "te"),
            Edits(set: "host"),
        ];

        // These change how a proxy treats the message.
        HeaderModifiers[] general =
        [
            Edits(add: "cookie", set: "content-type", remove: "date"), Edits(set: "date", remove: "content-type"),
            Edits(set: "x-forwarded-client-cert"),
        ];
        const string Fields = "x-edit: 1 | x-edit: 2 | content-type: a/b | cookie: a=1 | set-cookie: a=1 | content-length: #";
        foreach (var edits in plain.Concat(general))
        {
            if (general.Contains(edits))
            {
                run.AllowFallback();
                run.AllowFallback();
            }

            await run.Pair.RouteAsync(new RouteRule { Shares = [LanePair.All with { RequestHeaders = edits, ResponseHeaders = edits }] });
            await run.ForwardAsync("GET /", response: "500 Oops");
            await run.ForwardAsync($"POST / | {Fields}", "hello", response: $"200 OK | date: then | {Fields}");
        }
    });

    /// <summary>A sidecar must not see a different message in what an edit has added.</summary>
    [Fact]
    public Task HeaderEdits_WithUnusualValues() => LaneComparison.RunAsync(new() { AllowsFallbacks = true }, async run =>
    {
        foreach (var (name, value) in new[]
        {
            ("x-edit", ""), ("x-edit", " padded "), ("x-edit", "K\u00f6ln"), ("x-edit", new string('a', 12_000)), ("alpn", "h2"),
            ("proxy-connection", "close"), ("x-konsul-response-flags", "UF"), ("content-type", "application/grpc-web"),
        })
        {
            var edits = new HeaderModifiers { Set = ImmutableSortedDictionary<string, string>.Empty.Add(name, value) };
            await run.Pair.RouteAsync(new RouteRule { Shares = [LanePair.All with { RequestHeaders = edits }] });
            await run.StatusAsync("POST / | content-length: #", "hello");
            await run.Pair.RouteAsync(new RouteRule { Shares = [LanePair.All with { ResponseHeaders = edits }] });
            await run.StatusAsync("GET /");
        }
    });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public Task PrefixRewrites(int client) => LaneComparison.RunAsync(new(client), async run =>
    {
        await run.Pair.RouteAsync(
            new RouteRule { Match = new() { PathExact = "/exact" }, PrefixRewrite = "/b%20c", Shares = [LanePair.All] },
            new RouteRule { Match = new() { PathPrefix = "/strip" }, PrefixRewrite = "/", Shares = [LanePair.All] },
            new RouteRule { Match = new() { PathPrefix = "/a/" }, PrefixRewrite = "/v2/longer/", Shares = [LanePair.All] },
            new RouteRule { Shares = [LanePair.All] });

        foreach (var target in
            new[] { "/exact?x=/a/", "/strip", "/strip/a", "/stripa?b", "/strip../b", "/a/", "/%61/b%40c?d=%2F", "/b/../a/c" })
        {
            await run.StatusAsync($"POST {target} | content-length: #", "hello");
        }

        Assert.StartsWith("GET /v2/longer/b?c ", (await run.ForwardAsync("GET /a/b?c")).App.Head!.Head, StringComparison.Ordinal);
    });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public Task RateLimitAndCircuitBreaker_CountUploadsOnce(int version) =>
        LaneComparison.RunAsync(new(version) { SourceAborts = true }, async run =>
        {
            await run.Pair.LimitAsync(new RateLimitRule { Name = "few", Limit = 3, Window = TimeSpan.FromDays(1), Mode = "local" });
            await run.Pair.ChangeClusterAsync(c => c with { Limits = new CircuitLimits { MaxConcurrentRequests = 1 } });
            var edits = Edits(add: "x-edit");
            await run.Pair.RouteAsync(new RouteRule { Shares = [LanePair.All with { RequestHeaders = edits, ResponseHeaders = edits }] });
            var client = await run.BeginAsync("POST /", "a");
            var app = await run.AcceptAsync(client);
            run.Reconnect();

            Assert.Equal(503, await run.StatusAsync("GET /"));
            client.End("b");
            await app.CompleteAsync("ab");
            app.Send(Ok, "ok");
            await client.CompleteAsync("ok");
            foreach (var status in new[] { 200, 200, 429 })
            {
                await Eventually.TrueAsync(() => run.Unsettled() is null, run.Unsettled);
                Assert.Equal(status, await run.StatusAsync("POST / | content-length: #", "a"));
            }
        });

    [Theory]
    [InlineData(BalancingAlgorithm.RingHash)]
    [InlineData(BalancingAlgorithm.Maglev)]
    public async Task HashBalancing_PicksTheSameEndpoint(BalancingAlgorithm algorithm)
    {
        await using var mesh = await Endpoints.StartAsync(200, 201, 202);
        HashRule[][] policies =
        [
            [new(HashSource.Header, "X-User")], [new(HashSource.Cookie, "user")], [new(HashSource.QueryParameter, "u r")],
            [new(HashSource.SourceAddress, "")], [new(HashSource.Header, "x-none") { Terminal = true }, new(HashSource.Cookie, "user")],
            [new(HashSource.Header, "host"), new(HashSource.QueryParameter, "u r"), new(HashSource.SourceAddress, "")],
        ];
        await mesh.ConnectAllAsync();
        foreach (var rules in policies)
        {
            await mesh.ChangeAsync(c => c with { Balancing = new Balancing { Algorithm = algorithm, Hash = [.. rules] } });

            var picks = await mesh.AskAsync(30, i =>
                $"GET /?a&u+r={i}%40+&u+r=0 HTTP/1.1\r\nHost: h{i}\r\nx-user: {i}\r\nX-User: b\r\n"
                + $"Cookie: a=1; user=\"{i}\"; user=0\r\n\r\n");

            Assert.Equal(picks.Pipeline.Select(r => r.Status), picks.Fast.Select(r => r.Status));
            Assert.Equal(rules is [{ Source: HashSource.SourceAddress }], picks.Fast.DistinctBy(r => r.Status).Count() == 1);
            Assert.Null(UnexpectedFallbacks(mesh.Fast, allowed: 0));
        }

        // A generated cookie leads back to the endpoint that served its first request.
        var sticky = new HashRule(HashSource.Cookie, "id") { CookieTtl = TimeSpan.FromHours(1) };
        await mesh.ChangeAsync(c => c with { Balancing = new Balancing { Algorithm = algorithm, Hash = [sticky] } });
        var (_, first) = await mesh.AskAsync(10, _ => LanePair.Get);
        var (again, _) = await mesh.AskAsync(
            10, i => $"GET / HTTP/1.1\r\nHost: x\r\nCookie: {first[i]["set-cookie"]!.Split(';')[0]}\r\n\r\n");
        Assert.Equal(first.Select(r => r.Status), again.Select(r => r.Status));
    }

    [Theory]
    [InlineData(500, 4, 0, 4)]
    [InlineData(503, 4, 2, 2)]
    [InlineData(500, 4, 2, 4)]
    public async Task OutlierDetection_EjectsAfterTheSameFailures(int status, int consecutive, int consecutiveGateway, int expected)
    {
        await using var mesh = await Endpoints.StartAsync(200, status);
        await mesh.ChangeAsync(c => c with
        {
            Balancing = new Balancing { Algorithm = BalancingAlgorithm.RoundRobin },
            OutlierDetection = new OutlierDetection { ConsecutiveFailures = consecutive, ConsecutiveGatewayFailures = consecutiveGateway },
        });

        var (pipeline, fast) = await mesh.AskAsync(20, _ => LanePair.Get);

        Assert.Equal((expected, expected), (pipeline.Count(r => r.Status == status), fast.Count(r => r.Status == status)));
        Assert.Null(UnexpectedFallbacks(mesh.Fast, allowed: 0));
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    public Task JwtIntention(int client, int app)
    {
        var (good, shortLived, other) = (Token(Issuer), Token(Issuer, TimeSpan.FromMinutes(5)), Token(OtherIssuer));
        (string Request, int Status)[] cases =
        [
            ($"GET / | authorization: Bearer {good}", 200),
            ($"GET / | authorization: bearer {good} | x-claims: forged | x_claims: forged", 200),
            ($"GET /?a=b&access_token={good}", 200),
            ($"GET / | authorization: Bearer {shortLived}", 200),
            ("GET /public | x-claims: forged | x_claims: forged | authorization: Bearer unread", 200),
            ("GET /", 401),
            ($"GET / | authorization: Bearer {other}", 401),
            ($"GET / | authorization: Bearer {good[..good.LastIndexOf('.')]}{shortLived[shortLived.LastIndexOf('.')..]}", 401),
            ($"GET / | authorization: Bearer {Token(Issuer, TimeSpan.FromHours(-1))}", 401),
            ($"GET /?access_token={other} | authorization: Bearer {good}", 401),
            ($"GET / | authorization: Bearer {Token(Issuer, role: "user")}", 403),
        ];
        var (keys, otherKeys) = (KeysOf(Issuer), KeysOf(OtherIssuer));
        return LaneComparison.RunAsync(new(client, app), async run =>
        {
            await RequireTokenAsync(run, keys);
            foreach (var (request, status) in cases.Concat(cases))
            {
                Assert.Equal(status, await run.StatusAsync(request));
            }

            var (_, seen) = await run.ForwardAsync(cases[1].Request);
            Assert.Equal((good.Split('.')[1], null, null), (seen.Head!["x-claims"], seen.Head["x_claims"], seen.Head["authorization"]));

            run.AllowFallback(inDestination: false);
            Assert.Equal(401, await run.StatusAsync($"GET / | authorization: Bearer {good} | authorization: Bearer {shortLived}"));

            // A cached verification ends with its token, and with its key.
            run.ApiTime.Advance(TimeSpan.FromSeconds(350));
            Assert.Equal(401, await run.StatusAsync(cases[3].Request));
            await RequireTokenAsync(run, otherKeys);
            Assert.Equal((401, 200), (await run.StatusAsync(cases[0].Request), await run.StatusAsync(cases[6].Request)));
        });
    }

    [Fact]
    public async Task JwtIntention_KeyFileIsReplaced_RejectsACachedToken()
    {
        using var certs = new CertFactory();
        using var folder = new TemporaryFolder();
        await using var run = await StartAsync(certs, new(), Lane.Fast, Lane.Fast);
        await File.WriteAllTextAsync(folder.File("keys"), Issuer.KeySet);
        await RequireTokenAsync(run, new() { Local = new() { Filename = folder.File("keys") } });
        var request = $"GET / | authorization: Bearer {Token(Issuer)}";
        Assert.Equal((200, 200), (await run.StatusAsync(request), await run.StatusAsync(request)));

        await File.WriteAllTextAsync(folder.File("keys"), OtherIssuer.KeySet);

        await Eventually.HoldsAsync("the token is rejected", async () =>
        {
            run.ApiTime.Advance(TimeSpan.FromSeconds(1));
            return await run.StatusAsync(request) == 401;
        });
        Assert.Equal(200, await run.StatusAsync($"GET / | authorization: Bearer {Token(OtherIssuer)}"));
        Assert.Empty(run.UnexpectedFallbacks());
    }

    /// <summary>The token was removed from the forwarded request, but still decides about the open one.</summary>
    [Fact]
    public Task JwtIntention_ChangedDuringAStream_JudgesItByItsToken()
    {
        var (token, keys) = (Token(Issuer), KeysOf(Issuer));
        return LaneComparison.RunAsync(new(), async run =>
        {
            await RequireTokenAsync(run, keys);
            var client = await run.SendAsync($"GET / | authorization: Bearer {token}");
            var app = await run.AcceptAsync(client);
            app.Begin("200 OK", "one");
            await client.ReceiveAsync("one");

            await RequireTokenAsync(run, keys);
            app.Write("two");
            await client.ReceiveAsync("onetwo");
            await RequireTokenAsync(run, keys, role: "owner");

            Assert.False(await client.EndAsync());
            Assert.EndsWith("""result="good"} 1""", Assert.Single(run.Pair.Api.MetricLines("konsul_proxy_tokens_total")));
        });
    }

    internal static HeaderModifiers Edits(string? add = null, string? set = null, string? remove = null) => new()
    {
        Add = add is null ? null! : ImmutableSortedDictionary<string, string>.Empty.Add(add, "added"),
        Set = set is null ? null! : ImmutableSortedDictionary<string, string>.Empty.Add(set, "set"),
        Remove = remove is null ? [] : [remove],
    };

    internal static JsonWebKeySetConfig KeysOf(TestJwt issuer) =>
        new() { Local = new() { Jwks = Convert.ToBase64String(Encoding.UTF8.GetBytes(issuer.KeySet)) } };

    internal static string Token(TestJwt issuer, TimeSpan? lifetime = null, string role = "admin")
    {
        var expiry = (TimeProvider.System.GetUtcNow() + (lifetime ?? TimeSpan.FromDays(1))).ToUnixTimeSeconds();
        return issuer.Sign("ES256", $$"""{"role":"{{role}}","exp":{{expiry}}}""");
    }

    internal static JwtProvider Provider(JsonWebKeySetConfig keys) =>
        new() { Name = "idp", JsonWebKeySet = keys, Forwarding = new() { HeaderName = "x-claims" }, CacheConfig = new() { Size = 10 } };

    internal static IntentionPermission Permission(string role = "admin") => new()
    {
        Action = "allow",
        Jwt = new() { Providers = [new() { Name = "idp", VerifyClaims = [new() { Path = ["role"], Value = role }] }] },
    };

    private static Task RequireTokenAsync(LaneRun run, JsonWebKeySetConfig keys, string role = "admin")
    {
        var intention = Sidecar.Deny("web", "api") with
        {
            Permissions = [new() { Action = "allow", Http = new() { PathExact = "/public" } }, Permission(role)],
        };
        return run.Pair.Api.MustApplyAsync(s => s with
        {
            Intentions = IntentionPolicy.Compile("api", [intention], IntentionAction.Deny, Provider(keys)),
        });
    }

    /// <summary>Endpoints that each respond with their own status, and a source on each path whose clock stands still.</summary>
    private sealed class Endpoints : IAsyncDisposable
    {
        private readonly CertFactory _certs = new();
        private readonly List<(RawApp App, Sidecar Sidecar)> _endpoints = [];
        private readonly List<(Sidecar Sidecar, int Port)> _sources = [];

        public Sidecar Fast => _sources[1].Sidecar;

        public static async Task<Endpoints> StartAsync(params int[] statuses)
        {
            var mesh = new Endpoints();
            foreach (var status in statuses)
            {
                var app = RawApp.Responding($"HTTP/1.1 {status} X\r\nContent-Length: 0\r\n\r\n");
                mesh._endpoints.Add(
                    (app, await Sidecar.ForAppAsync(mesh._certs, "api", app.Port, ServiceProtocol.Http, LanePair.Options(Lane.Fast))));
            }

            var endpoints = mesh._endpoints.Select((e, i) => ($"{i}", e.Sidecar.InboundPort)).ToArray();
            foreach (var lane in new[] { Lane.Pipeline, Lane.Fast })
            {
                var time = new ManualTimeProvider(TimeProvider.System.GetUtcNow());
                var web = await Sidecar.StartAsync(mesh._certs, "web", LanePair.Options(lane), time: time);
                mesh._sources.Add((web, await web.AddUpstreamAsync("api", ServiceProtocol.Http, endpoints)));
            }

            return mesh;
        }

        /// <summary>Opens a link from each source to each endpoint.</summary>
        public async Task ConnectAllAsync()
        {
            await ChangeAsync(c => c with { Balancing = new Balancing { Algorithm = BalancingAlgorithm.RoundRobin } });
            await AskAsync(3 * _endpoints.Count, _ => LanePair.Get);
        }

        public Task ChangeAsync(Func<Cluster, Cluster> change) => Task.WhenAll(_sources.Select(source =>
            source.Sidecar.MustApplyAsync(
                s => s with { Clusters = s.Clusters.SetItem(LanePair.Cluster, change(s.Clusters[LanePair.Cluster])) })));

        public async Task<(List<Message> Pipeline, List<Message> Fast)> AskAsync(int count, Func<int, string> request)
        {
            var responses = await Task.WhenAll(_sources.Select(async source =>
            {
                using var client = await MessageStream.ConnectAsync(source.Port);
                List<Message> received = [];
                while (received.Count < count)
                {
                    received.Add((await client.RequestAsync(request(received.Count)))!);
                }

                return received;
            }));
            return (responses[0], responses[1]);
        }

        public async ValueTask DisposeAsync()
        {
            foreach (var sidecar in _sources.Select(s => s.Sidecar).Concat(_endpoints.Select(e => e.Sidecar)))
            {
                await sidecar.DisposeAsync();
            }

            _endpoints.ForEach(e => e.App.Dispose());
            _certs.Dispose();
        }
    }
}
