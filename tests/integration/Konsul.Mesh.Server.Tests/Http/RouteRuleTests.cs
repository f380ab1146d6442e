using System.Net;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Server.Tests.Features.Acl;

namespace Konsul.Mesh.Server.Tests.Http;

/// <summary>
/// Calls every method of every route with every kind of token. New routes are included automatically; a handler that does its own
/// authorization needs a case.
/// </summary>
public sealed class RouteRuleTests(AclServer acl) : IClassFixture<AclServer>, IAsyncLifetime
{
    /// <summary>Would take the server down.</summary>
    private static readonly string[] ShutdownRoutes = ["PUT /v1/agent/leave"];

    private readonly List<string> _wrong = [];

    private IEnumerable<(string Name, string Method, ApiRoute Route, RouteRule Rule)> Methods =>
        from route in acl.Server.Server.Api.Routes
        from method in route.Methods
        orderby route.Pattern, method.Key
        select ($"{method.Key} {route.Pattern}", method.Key, route, method.Value.Rule);

    private IEnumerable<(string Name, string Method, ApiRoute Route, AclCase Case)> Guarded =>
        from m in Methods
        where m.Rule.Kind is RouteRuleKind.Stated or RouteRuleKind.Handler
        select (m.Name, m.Method, m.Route, m.Rule.Kind == RouteRuleKind.Stated ? AclCase.Of(m.Route, m.Rule) : AclCase.OfHandlers[m.Name]);

    public async ValueTask InitializeAsync()
    {
        await acl.MustAsync("POST", "/v1/mesh/rollouts", $$"""
            {"ID":"{{AclCase.RolloutId}}","Duration":"30m","RevisionName":"guarded",
             "Entries":[{"Kind":"service-resolver","Name":"marked"}]}
            """);
    }

    public ValueTask DisposeAsync() => default;

    [Fact]
    public void Routes_AuthorizedByTheirHandler_HaveACase() => Assert.Equal(
        Methods.Where(m => m.Rule.Kind == RouteRuleKind.Handler).Select(m => m.Name).Order(StringComparer.Ordinal), AclCase.OfHandlers.Keys.Order(StringComparer.Ordinal));

    /// <summary>Routes without a permission are repeated here, so that adding one is deliberate.</summary>
    [Fact]
    public void Routes_WithoutAPermission_MatchTheAllowList()
    {
        Assert.Equal(
            [
                "GET /", "GET /health", "GET /health/live", "GET /health/ready", "GET /metrics", "GET /ready", "GET /ui/",
                "GET /v1/agent/connect/ca/roots", "GET /v1/catalog/datacenters",
                "GET /v1/connect/ca/roots", "GET /v1/internal/agent/cluster", "GET /v1/internal/ui/oidc-auth-methods",
                "GET /v1/status/leader", "GET /v1/status/peers", "POST /v1/acl/login", "POST /v1/acl/oidc/auth-url",
                "POST /v1/acl/oidc/callback", "POST /v1/acl/oidc/device-auth", "POST /v1/acl/oidc/device-token",
                "POST /v1/auth/", "POST /v1/auth/approle/login",
                "POST /v1/internal/federation/status", "POST /v1/internal/federation/trust", "PUT /v1/acl/bootstrap", "PUT /v1/auth/",
                "PUT /v1/auth/approle/login",
            ],
            Methods.Where(m => m.Rule.Kind == RouteRuleKind.Anonymous).Select(m => m.Name).Order(StringComparer.Ordinal));
        Assert.Equal(
            ["GET /v1/internal/federation/endpoints/", "GET /v1/internal/federation/keys", "GET /v1/internal/federation/records", "GET /v1/internal/peer/", "POST /v1/internal/federation/dns", "POST /v1/internal/federation/greet",
             "POST /v1/internal/federation/query", "POST /v1/internal/federation/rollout-forecast",
             "POST /v1/internal/federation/rollout-sample", "POST /v1/internal/federation/tokens"],
            Methods.Where(m => m.Rule.Kind == RouteRuleKind.Server).Select(m => m.Name).Order(StringComparer.Ordinal));
        Assert.Equal(
            [
                "GET /v1/acl/token/self", "GET /v1/auth/token/lookup-self", "GET /v1/internal/agent/token", "GET /v1/mesh/secrets",
                "GET /v1/sys/internal/ui/mounts/", "POST /v1/acl/logout", "POST /v1/auth/token/lookup-self",
                "POST /v1/auth/token/revoke-self", "POST /v1/internal/acl/authorize", "PUT /v1/auth/token/lookup-self",
                "PUT /v1/auth/token/revoke-self",
            ],
            Methods.Where(m => m.Rule.Kind == RouteRuleKind.Own).Select(m => m.Name).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Send_NoTokenOrOneForOtherNames_IsRefused()
    {
        var other = await acl.TokenAsync(string.Concat(
            new[] { "agent", "event", "key", "node", "query", "service", "session" }.Select(r => $$"""{{r}}_prefix "mark" { policy = "deny" } {{r}}_prefix "other" { policy = "write" } """)));
        var known = await acl.PrepareAsync();
        foreach (var (name, method, route, wanted) in Guarded)
        {
            Expect(name, "no token", wanted.Refusal, await RequestAsync(null, method, route, wanted, known),
                "anonymous token lacks permission", route);
            Expect(name, "another name's token", wanted.Refusal, await RequestAsync(other, method, route, wanted, known),
                "lacks permission", route);
        }

        Assert.True(_wrong.Count == 0, string.Join('\n', _wrong));
    }

    [Fact]
    public async Task Send_ReadOnlyToken_MayReadButNotWrite()
    {
        var reader = await acl.TokenAsync(string.Concat(
            new[] { "agent", "event", "key", "node", "query", "service", "session", "secret", "database" }
                .Select(r => $$"""{{r}}_prefix "" { policy = "read" } """)) + "operator = \"read\" acl = \"read\"");
        var known = await acl.PrepareAsync();
        foreach (var (name, method, route, wanted) in Guarded)
        {
            var reply = await RequestAsync(reader, method, route, wanted, known);
            if (wanted.Writes)
                Expect(name, "a read-only token", wanted.Refusal, reply, "lacks permission", route);
            else if (IsRefusal(reply))
                _wrong.Add($"{name} refuses a read-only token: {reply.Text}");
        }

        Assert.True(_wrong.Count == 0, string.Join('\n', _wrong));
    }

    [Fact]
    [Trait("Suite", "long")]
    public async Task Send_JustEnough_OrManagement_IsLetThrough()
    {
        var (tokens, known) = (new Dictionary<string, string>(StringComparer.Ordinal), await acl.PrepareAsync());
        foreach (var (name, method, route, wanted) in Guarded.Where(g => !ShutdownRoutes.Contains(g.Name)))
        {
            if (!tokens.ContainsKey(wanted.Rules))
                tokens[wanted.Rules] = await acl.TokenAsync(wanted.Rules);
            foreach (var token in new[] { tokens[wanted.Rules], AclServer.Root })
            {
                var reply = await RequestAsync(token, method, route, wanted, known);
                if (wanted.Writes)
                    known = await acl.PrepareAsync();
                if (IsRefusal(reply))
                    _wrong.Add($"{name} refuses {(token == AclServer.Root ? "the management token" : wanted.Rules)}: {(int)reply.Status} {reply.Text}");
            }
        }

        Assert.True(_wrong.Count == 0, string.Join('\n', _wrong));
    }

    [Fact]
    public async Task Send_UnknownToken_IsNotFoundEverywhere()
    {
        var known = await acl.PrepareAsync();
        foreach (var (name, method, route, rule) in Methods.Where(
            m => m.Rule.Kind is not (RouteRuleKind.Anonymous or RouteRuleKind.Server)))
        {
            var wanted = rule.Kind == RouteRuleKind.Handler ? AclCase.OfHandlers[name] : new AclCase(route.IsPrefix ? AclServer.Marked : "", "");
            var reply = await RequestAsync("ffffffff-0000-0000-0000-000000000000", method, route, wanted, known);
            var (status, text) = !IsEtcd(route) ? (403, "ACL not found") : (401, "invalid auth token");
            if ((int)reply.Status != status || !reply.Text.Contains(text, StringComparison.Ordinal))
                _wrong.Add($"{name}: {(int)reply.Status} {reply.Text}");
        }

        Assert.True(_wrong.Count == 0, string.Join('\n', _wrong));
    }

    [Fact]
    public async Task Get_FilteredList_HoldsNothingOfOthers()
    {
        var other = await acl.TokenAsync("""service "other" { policy = "write" } key "other" { policy = "write" }""");
        foreach (var (name, method, route, _) in Methods.Where(m => m.Rule.Kind == RouteRuleKind.Filtered))
        {
            var wanted = new AclCase(route.Pattern.EndsWith("/state/", StringComparison.Ordinal) ? "any" : route.IsPrefix ? AclServer.Marked : "", "");
            var (nobody, stranger, root) = (
                await RequestAsync(null, method, route, wanted, null), await RequestAsync(other, method, route, wanted, null),
                await RequestAsync(AclServer.Root, method, route, wanted, null));

            // An empty list would make Prometheus drop its targets.
            var withoutAccess = route.Pattern == "/v1/mesh/targets" ? HttpStatusCode.Forbidden : HttpStatusCode.OK;
            if ((nobody.Status, stranger.Status, root.Status) != (withoutAccess, withoutAccess, HttpStatusCode.OK))
                _wrong.Add($"{name}: {nobody.Status}, {stranger.Status}, {root.Status}: {nobody.Text}");
            if (nobody.Text.Contains("marked", StringComparison.Ordinal) || stranger.Text.Contains("marked", StringComparison.Ordinal))
                _wrong.Add($"{name} tells: {nobody.Text} or {stranger.Text}");
            const string Header = "X-Consul-Results-Filtered-By-ACLs";
            if (nobody.Headers.ContainsKey(Header) || root.Headers.ContainsKey(Header) || (root.Text.Contains("marked", StringComparison.Ordinal) && !stranger.Headers.ContainsKey(Header)))
                _wrong.Add($"{name}: the header that tells of filtering is wrong");
        }

        Assert.True(_wrong.Count == 0, string.Join('\n', _wrong));
    }

    private Task<Functional.Reply> RequestAsync(
        string? token, string method, ApiRoute route, AclCase wanted, IReadOnlyDictionary<string, string>? known)
    {
        var path = (known ?? new Dictionary<string, string>()).Aggregate(wanted.Path, (p, k) => p.Replace(k.Key, k.Value, StringComparison.Ordinal));
        return acl.AsAsync(token, method, route.Pattern + path, wanted.Body);
    }

    /// <summary>Not every 403 is a permission denial: looking up a token that does not exist gives one too.</summary>
    private static bool IsRefusal(Functional.Reply reply) =>
        reply.Text is "ACL not found" || reply.Text.Contains("lacks permission", StringComparison.Ordinal) || reply.Text.Contains("etcdserver: permission denied", StringComparison.Ordinal);

    private static bool IsEtcd(ApiRoute route) => route.Pattern.StartsWith("/v3/", StringComparison.Ordinal);

    private void Expect(string name, string who, int status, Functional.Reply reply, string text, ApiRoute route)
    {
        if ((int)reply.Status != status || !reply.Text.Contains(IsEtcd(route) ? "permission denied" : text, StringComparison.Ordinal))
            _wrong.Add($"{name} with {who}: {(int)reply.Status} {reply.Text}");
    }
}
