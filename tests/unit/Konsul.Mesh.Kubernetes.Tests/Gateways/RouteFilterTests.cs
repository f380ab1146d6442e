using System.Text;
using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Kubernetes.Resources;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Tests.Resources;
using Konsul.Mesh.Kubernetes.Webhooks;

namespace Konsul.Mesh.Kubernetes.Tests.Gateways;

public sealed class RouteFilterTests : GatewayFixture
{
    [Fact]
    public async Task Filters_OfOneRule_AreCombined_AndFollowTheirChanges()
    {
        Mesh.AddService("login");
        Mesh.Apply("RouteFilter", "a", "{allowedSources: [10.0.0.0/8], regexRewrite: {pattern: '/a/(.*)', substitution: /$1}}");
        Mesh.Apply("RouteFilter", "b", "{maxRequestBytes: 7, externalAuth: {backendRef: {name: login, port: 80}, timeout: 2s}}");
        RouteWith(Named("a"), Named("b"));
        await Mesh.SettleAsync();

        var edge = FirstRule.Edge!;
        Assert.Equal(("10.0.0.0/8", 7, null), (edge.AllowedSources.Single(), edge.MaxRequestBytes, edge.Compress));
        Assert.Equal(("prod/login", TimeSpan.FromSeconds(2)), (edge.Authorizer!.Service, edge.Authorizer.Timeout));
        Assert.Equal("/$1", FirstRule.Route!.Destination!.RegexRewrite!.Substitution);

        Mesh.Apply("RouteFilter", "b", "{compress: true}");
        await Mesh.SettleAsync();

        Assert.Equal((true, null), (FirstRule.Edge!.Compress, FirstRule.Edge.Authorizer));
    }

    [Theory]
    [InlineData(null, "FilterNotFound: spec.rules[0].filters[1].extensionRef: RouteFilter prod/b does not exist")]
    [InlineData("allowedSources: [10/8]", "RouteFilter prod/b: spec.allowedSources[0]: must be an IP address")]
    [InlineData("allowedSources: []", "spec.allowedSources: must not be empty")]
    [InlineData("compress: true", "another filter of the rule sets compress too")]
    [InlineData("maxRequestBytes: 1m", "spec.maxRequestBytes: must be a number of bytes")]
    [InlineData("regexRewrite: {pattern: '/(a', substitution: /}", "spec.regexRewrite: pattern")]
    [InlineData("regexRewrite: {pattern: /a, substitution: /$1}", "substitution refers to $1")]
    [InlineData(@"regexRewrite: {pattern: '/(a)', substitution: '/\1'}", "must refer to groups as $1")]
    [InlineData("regexRewrite: {pattern: '/(a)', substitution: '/${1}'}", "must refer to groups as $1")]
    [InlineData("regexRewrite: {pattern: '/(?P<n>a)', substitution: /$n}", "must refer to groups as $1")]
    [InlineData("regexPriority: 1", "regexPriority requires a path of the type RegularExpression")]
    [InlineData("idleTimeout: 0s", "spec.idleTimeout: must be between")]
    [InlineData("basicAuth: {secretRef: {name: gone}}", "InvalidBasicAuthSecret: spec.rules[0]: Secret prod/gone does not exist")]
    [InlineData("basicAuth: {secretRef: {name: other/users}}", "must be the name of a Secret in the RouteFilter's namespace")]
    [InlineData("basicAuth: {secretRef: {name: users}, realm: Büro}", "spec.basicAuth: realm must have")]
    [InlineData("externalAuth: {backendRef: {name: gone, port: 80}}", "Service prod/gone does not exist")]
    [InlineData("externalAuth: {backendRef: {name: api, namespace: other, port: 80}}", "needs a ReferenceGrant")]
    public async Task Filter_ThatIsMissingOrInvalid_FailsOnlyItsRule(string? spec, string expected)
    {
        Mesh.Apply("RouteFilter", "a", "{compress: true}");
        if (spec is not null)
            Mesh.Apply("RouteFilter", "b", $"{{{spec}}}");
        var route = RouteWith(Named("a"), Named("b"));
        await Mesh.SettleAsync();

        var rules = Routes.Single().Rules;
        Assert.Equal((500, 0, 1), (rules[0].Route!.Response!.StatusCode, rules[0].Splits.Length, rules[^1].Splits.Length));
        Assert.Contains(expected, ResourceHarness.Condition(route, "ResolvedRefs"));
    }

    [Theory]
    [InlineData("allowedSources: [192.0.2.0/33]", "spec.allowedSources[0]: ")]
    [InlineData("allowedSources: ['192.0.2.0/24,10.0.0.0/8']", "spec.allowedSources[0]: ")]
    [InlineData("externalAuth: {backendRef: {name: api, port: 80}, timeout: 5sec}", "spec.externalAuth.timeout: ")]
    [InlineData("regexRewrite: {pattern: '/(a)', substitution: /$2}", "spec.regexRewrite: ")]
    [InlineData("externalAuth: {backendRef: {name: later, port: 80}}", null)]
    public async Task Admission_RefusesAFilterThatIsInvalidByItself(string spec, string? field)
    {
        var filter = new JsonObject { ["spec"] = ResourceHarness.Spec($"{{{spec}}}") };
        var request = new AdmissionRequest("CREATE", "konsul.io", "RouteFilter", "prod", "f", filter, null, false);

        var result = await new ResourceValidator("konsul-system", Mesh.Gateways).ValidateAsync(request, CancellationToken.None);

        Assert.Equal(field is null, result.IsAllowed);
        Assert.StartsWith(field ?? "", result.Message ?? "");
    }

    [Fact]
    public async Task StandardFilters_ForAuthorizationAndSeveralMirrors_ReachTheEntry()
    {
        Mesh.AddService("login");
        RouteWith(
            "{type: ExternalAuth, externalAuth: {protocol: GRPC, backendRef: {name: login, port: 80}, grpc: {}}}",
            "{type: RequestMirror, requestMirror: {backendRef: {name: login, port: 80}}}",
            "{type: RequestMirror, requestMirror: {backendRef: {name: api, port: 80}, percent: 5}}");
        await Mesh.SettleAsync();

        Assert.Equal("grpc", FirstRule.Edge!.Authorizer!.Protocol);
        Assert.Equal([("prod/login", null), ("prod/api", 5)], FirstRule.Route!.AllMirrors().Select(m => (m.Service, m.Percent)));
    }

    [Fact]
    public async Task IdleTimeoutAndPriority_ReachTheEntry()
    {
        const string Regex = "matches: [{path: {type: RegularExpression, value: '/.*'}}]";
        Mesh.Apply("RouteFilter", "a", "{idleTimeout: 1h, regexPriority: 9999}");
        Route("r", $"rules: [{{{Regex}, filters: [{Named("a")}]}}, {{{Regex}}}, {{matches: [{{path: {{type: Exact, value: /}}}}]}}]"
            .Replace("{matches", $"{{{ToApi}, matches"));
        await Mesh.SettleAsync();

        var rules = Routes.Single().Rules;
        Assert.Equal([2, 0, 1], Enumerable.Range(0, 3).OrderByDescending(index => rules[index].Precedence));
        Assert.Equal(TimeSpan.FromHours(1), FirstRule.Route!.Destination!.IdleTimeout);
    }

    [Fact]
    public async Task BasicAuth_MountsTheUsers_AndFollowsTheirSecret()
    {
        const string Alice = "alice:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=";
        Mesh.Apply("RouteFilter", "a", "{basicAuth: {secretRef: {name: users}, realm: staff}}");
        var route = RouteWith(Named("a"));
        await Mesh.SettleAsync();
        Assert.Equal(500, FirstRule.Route!.Response!.StatusCode);

        SetUsers($"{Alice}\r\nbob:hunter2\r\n");
        await Mesh.SettleAsync();

        var (file, content) = State.Files.All.Single();
        Assert.Equal(($"{Alice}\n", "staff"), (Encoding.UTF8.GetString(content), FirstRule.Edge!.BasicAuth!.Realm));
        Assert.EndsWith($"/{file}", FirstRule.Edge.BasicAuth.UserFile);
        Assert.Contains("line 2 is skipped", ResourceHarness.Condition(route, "ResolvedRefs"));

        // A controller that has not read the Secret yet must remove neither the rule nor the file.
        Mesh.Objects.IsSynced = false;
        Mesh.Restart();
        Assert.Empty(await Mesh.SettleAsync());
        Assert.True(State.IsPending);

        Mesh.Objects.IsSynced = true;
        Mesh.Objects.Items.Clear();
        await Mesh.SettleAsync();
        Assert.Equal((500, 0), (FirstRule.Route!.Response!.StatusCode, State.Files.All.Count));
    }

    [Fact]
    public async Task BasicAuth_OfOneNamespace_HasAQuota()
    {
        var users = string.Concat(Enumerable.Range(0, 2000).Select(user => $"u{user}:{{SHA}}5en6G6MezRroT3XKqkdPOmY/BfQ=\n"));
        foreach (var name in (string[])["a", "b"])
        {
            SetUsers(users, name);
            Mesh.Apply("RouteFilter", name, $"{{basicAuth: {{secretRef: {{name: {name}}}}}}}");
        }

        var rules = "a a b".Split(' ').Select(name => $"{{filters: [{Named(name)}], {ToApi}}}");
        var route = Route("r", $"rules: [{string.Join(", ", rules)}]");
        await Mesh.SettleAsync();

        Assert.Equal([null, null, 500], Routes.Single().Rules.Select(rule => rule.Route!.Response?.StatusCode));
        Assert.Contains("Secret prod/b does not fit in the 128 KiB", ResourceHarness.Condition(route, "ResolvedRefs"));
    }

    private void SetUsers(string text, string name = "users") => Mesh.Objects.Items.Add(new V1Secret
    {
        Metadata = new() { NamespaceProperty = "prod", Name = name },
        Data = new Dictionary<string, byte[]> { ["auth"] = Encoding.UTF8.GetBytes(text) },
    });

    private static string Named(string filter) =>
        $"{{type: ExtensionRef, extensionRef: {{group: konsul.io, kind: RouteFilter, name: {filter}}}}}";

    private CustomResource RouteWith(params string[] filters) =>
        Route("r", $"rules: [{{matches: [{{method: PUT}}], filters: [{string.Join(", ", filters)}], {ToApi}}}, {{{ToApi}}}]");
}
