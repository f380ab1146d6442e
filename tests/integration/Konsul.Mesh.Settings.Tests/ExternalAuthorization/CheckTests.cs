using Konsul.Mesh.Settings.Tests.Harness;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Settings.Tests.ExternalAuthorization;

/// <summary>What an authorizer receives, and what its replies and failures do.</summary>
public sealed class CheckTests(Apps apps) : CheckedMesh(apps)
{
    private const string Forged = "x-user=root x_user=root <x-user <x_user";

    public static MatrixTheoryData<string, bool, bool, bool> Everywhere => new(["api", "web"], [false, true], [false, true], [false, true]);

    public static MatrixTheoryData<bool, bool> Targets => new([false, true], [false, true]);

    [Theory]
    [MemberData(nameof(Everywhere))]
    public async Task Request_FollowsTheDecisionAndCannotForgeItsHeaders(string owner, bool isGrpc, bool isService, bool callsGrpc)
    {
        await StartAsync(callsGrpc ? CellOf(owner) ^ Cell.Http1 ^ Cell.Grpc : CellOf(owner), On(owner, Config(isGrpc, isService)));

        Assert.Equal("401 UAEX Basic who", await CallAsync("/ >x-konsul-response-flags >www-authenticate >x-why"));
        Assert.Equal(callsGrpc ? "401 " : "401 log in", await CallAsync("/ >body"));
        Assert.Equal("403 403 ", await CallAsync("as=bare; as=error; visits"));
        Assert.Equal("a alice none none none yes", await CallAsync($"as=alice {Forged} <x-other <authorization >x-checked"));
        Assert.Equal("a alice api.ingress.test", await CallAsync("as=alice connection=x-user <x-user <host"));
        Assert.Equal("a none none anonymous", await CallAsync($"as=anonymous {Forged} <authorization"));

        var metrics = await Mesh.MetricsAsync(owner == "web" ? "web" : "a");
        Assert.All(["ok\"} 3", "denied\"} 3", "error\"} 1"], end => Assert.Matches($"external_checks_total.*\"{owner}\".*{end}", metrics));
    }

    [Theory]
    [MemberData(nameof(Targets))]
    public async Task Timeout_GivesStatusOnErrorAndIsLogged(bool isGrpc, bool isService)
    {
        const string Log = "proxy-defaults global AccessLogs: {Enabled: true, Type: file, Path: $log, TextFormat: '%RESPONSE_FLAGS%'};";
        await StartAsync(CellOf("api"), Log + On("api", $"{Config(isGrpc, isService, "50ms")}, StatusOnError: 503"));

        Assert.Equal("503 ", await CallAsync("as=hang; visits"));
        await Eventually.HoldsAsync("UAEX is logged", async () => (await CallAsync("log")).Contains("UAEX", StringComparison.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Targets))]
    public async Task FailureModeAllow_CoversOnlyOutagesAndStillRemovesHeaders(bool isGrpc, bool isService)
    {
        await StartAsync(CellOf("api"), On("api", $"{Config(isGrpc, isService)}, FailureModeAllow: true, StatPrefix: opa"));

        Assert.Equal("401 403 403 403 ", await CallAsync("/; as=huge; as=malformed; as=newline; visits"));
        Assert.Equal("a none none", await CallAsync($"as=error {Forged}"));
        await Authorizer.DisposeAsync();
        Assert.Equal("a none none", await CallAsync(Forged));
        Assert.Contains("authorizer=\"opa\",result=\"failure_mode_allowed\"} 2", await Mesh.MetricsAsync("a"));
    }

    [Fact]
    public async Task Intentions_ApplyBeforeTheCheckAndToIt()
    {
        const string Public = "service-intentions api Sources: [{Name: web, Permissions: [{Action: deny, HTTP.PathExact: /admin}]}];";
        await StartAsync(CellOf("api"), Public + On("api", $"{Config(isGrpc: false, isService: true)}, FailureModeAllow: true"));
        Assert.Equal("403 INT 401", await CallAsync("/admin as=alice >x-konsul-response-flags; /"));

        await WriteAsync("service-intentions by-http Sources: [{Name: api, Action: deny}]");

        Assert.Equal("403 UAEX", await CallAsync("as=alice >x-konsul-response-flags"));
        Assert.Single(Authorizer.Checks);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Service_WithADeadInstance_IsRetriedOnAnother(bool isGrpc)
    {
        var name = isGrpc ? "by-grpc" : "by-http";
        await StartAsync(CellOf("api"), $"service-resolver {name} LoadBalancer.Policy: round_robin;" + On("api", Config(isGrpc, true)));
        Mesh.Add("dead", name, Mesh.Port("closed"));
        await Mesh.PushAsync();

        Assert.Equal("aaaaaaaa", await CallAsync("POST as=alice *8"));
    }

    [Fact]
    public async Task HttpService_PassesOnlyTheListedHeaders()
    {
        await StartAsync(CellOf("api"), On("api", Config(isGrpc: false) + """
            , HttpService: {PathPrefix: /check,
              AuthorizationRequest: {AllowedHeaders: [{SafeRegex: 'x-.*'}, {Contains: ook}], HeadersToAdd: [{Key: x-key, Value: own}]},
              AuthorizationResponse: {AllowedClientHeaders: [{Prefix: y}], AllowedUpstreamHeadersToAppend: [{Exact: x-other}]}}
            """));

        const string Sent = "x-other=0 cookie=c unlisted=root x-key=root x_key=root x-konsul-source-principal=root";
        Assert.Equal("a 0, 1", await CallAsync($"PUT /a/../b?q as=alice {Sent} <x-other"));
        var (head, body) = Assert.Single(Authorizer.Checks);
        Assert.All(["^PUT /check/b.q\n", "host=api.ingress", "cookie=c", "x-key=own", "principal=.*/web"], p => Assert.Matches(p, head));
        Assert.DoesNotContain("root", head);
        Assert.Empty(body);
        Assert.Equal("401 Basic none 204 401 a", await CallAsync("/ >www-authenticate >x-why; as=empty; HEAD; visits"));
    }

    [Theory]
    [InlineData("api")]
    [InlineData("web")]
    public async Task GrpcService_GetsTheAttributesAndEditsTheQuery(string owner)
    {
        const string Rewrite = "service-router api Routes: [{Match.HTTP.PathPrefix: /old, Destination.PrefixRewrite: /new}];";
        await StartAsync(CellOf(owner), Rewrite + On(owner, $$"""
            GrpcService: {Target: {URI: 'localhost:{{Authorizer.Port(isGrpc: true)}}', Timeout: 30s},
              Authority: opa, InitialMetadata: [{Key: k, Value: v}]}
            """));

        Assert.Equal("a alice none 1", await CallAsync($"PUT /p?q as=alice {Forged} <x-other"));
        var (head, check) = Assert.Single(Authorizer.Checks);
        Assert.All(["POST /envoy.service.auth.v3.Authorization/Check", "host=opa", "k=v"], line => Assert.Contains(line, head));
        Assert.Equal(["PUT", "/p?q", "api.ingress.test", "http"], ((int[])[2, 4, 5, 6]).Select(field => Text(1, 4, 2, field)));
        Assert.Equal(("127.0.0.1", "/p?q"), (Text(1, 1, 1, 1, 2), FakeAuthorizer.HeadersOf(check)[":path"]));
        Assert.Matches(owner == "api" ? "^spiffe.*/web spiffe.*/api$" : "^ spiffe.*/web$", $"{Text(1, 1, 4)} {Text(1, 2, 4)}");
        Assert.Equal("a /new?k=1&u=a%20b", await CallAsync("/old?t=1&%75=root&k=1 as=query <path"));

        string? Text(params int[] path) => FakeAuthorizer.Fields(check, path).SingleOrDefault()?.ToStringUtf8();
    }

    [Fact]
    public async Task ProxyDefaults_RunFirstAndExemptTheirAuthorizer()
    {
        await StartAsync(CellOf("api"), $"{On("global", Config(isGrpc: true, isService: true))}; {On("api", Config(isGrpc: false))}");

        // The first check removes the credentials, so the second allows only what is public.
        Assert.Equal("401 401 a alice none", await CallAsync($"/?public; as=alice; /?public as=alice {Forged}"));
    }

    [Fact]
    public async Task Gateway_WithACheckFromProxyDefaults_RoutesByItsHeaders()
    {
        await StartAsync(CellOf("web"), On("global", Config(isGrpc: false)) + """
            , EnvoyExtensions: [{Arguments.ProxyType: api-gateway}];
            service-router api Routes: [{Match.HTTP.Header: [{Name: x-user, Present: true}], Destination.RequestHeaders.Set.k: routed}]
            """);

        Assert.Equal("a routed a none", await CallAsync("as=alice <k; as=anonymous x-user=root <k"));
        Assert.Equal(2, Authorizer.Checks.Count);
    }
}
