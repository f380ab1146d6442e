using System.Text;
using System.Text.Json.Nodes;

namespace Konsul.Mesh.Cli.Tests;

/// <summary><c>migrate</c> against responses shaped like those of Consul 1.21. The end-to-end tests use a real, older Consul.</summary>
public sealed class MigrateTests : IAsyncLifetime
{
    private const string Secret = "5ec2e700-0000-4000-8000-000000000001";
    private const string Filtered = "X-Consul-Results-Filtered-By-ACLs";
    private readonly FakeServer _consul = new();
    private readonly FakeServer _target = new();

    public async ValueTask InitializeAsync()
    {
        await _consul.InitializeAsync();
        await _target.InitializeAsync();
        _consul.On("GET /v1/status/leader", "\"10.0.0.1:8300\"")
            .On("GET /v1/agent/self", """{"Config":{"Datacenter":"dc1","Version":"1.21.4"},"Stats":{"serf_lan":{}}}""")
            .On("GET /v1/acl/token/self", """{"Policies":[{"ID":"p9","Name":"reader"}]}""");
        _target.On("GET /v1/status/leader", "\"10.0.0.2:7000\"").On("PUT /v1/config?cas=0", "true").On("PUT /v1/txn", "{}");
        foreach (var kind in (string[])["policy", "role", "token", "auth-method", "binding-rule"])
        {
            _target.On($"PUT /v1/acl/{kind}", "{}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _consul.DisposeAsync();
        await _target.DisposeAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Migrate_ConfigEntries_AreWrittenAfterTheirDependencies(bool dryRun)
    {
        Entries("service-defaults", """
            {"Kind":"service-defaults","Name":"api","Protocol":"http","TransparentProxy":{},"MeshGateway":{},"Expose":{},
             "Hash":18446744073709551000,"CreateIndex":7,"ModifyIndex":9},
            {"Kind":"service-defaults","Name":"guarded","EnvoyExtensions":[{"Name":"builtin/ext-authz","Required":true}]}
            """);
        Entries("mesh", """{"Kind":"mesh","TransparentProxy":{},"TLS":{"Incoming":{"TLSMinVersion":"TLSv1_3"}}}""");
        Entries("service-resolver", """
            {"Kind":"service-resolver","Name":"a","Redirect":{"Service":"b","ServiceSubset":"v1"}},
            {"Kind":"service-resolver","Name":"b","Subsets":{"v1":{"OnlyPassing":true}}}
            """);
        Entries("ingress-gateway", """
            {"Kind":"ingress-gateway","Name":"edge","TLS":{"Enabled":false},
             "Listeners":[{"Port":8080,"Protocol":"http","Services":[{"Name":"api","Hosts":null}]}]}
            """);
        Entries("service-intentions", """
            {"Kind":"service-intentions","Name":"api","Sources":[{"Name":"web","Precedence":9,"Type":"consul",
             "Permissions":[{"Action":"allow","HTTP":{"PathPrefix":"/v1"}}]},{"Name":"web","Peer":"east","Action":"allow"}]}
            """);
        Entries("service-router", """{"Kind":"service-router","Name":"tcp-only","Routes":[{"Destination":{"Service":"api"}}]}""");
        Entries("http-route", """{"Kind":"http-route","Name":"shop"}""");
        _consul.On("GET /v1/config/rate-limit", "invalid config entry kind: rate-limit", 400);

        var (code, report) = await MigrateAsync(dryRun ? ["--dry-run"] : []);

        string[] order = ["mesh", "api", "b", "api", "edge", "a"];
        Assert.Equal(1, code);
        Assert.Equal(order, Items(report, "created").Select(i => i.Split(' ')[1]));
        Assert.Equal(dryRun ? [] : order, Written("PUT /v1/config?cas=0").Select(e => (string?)e["Name"] ?? "mesh"));
        Assert.Equal(["service-defaults guarded", "http-route shop", "service-router tcp-only"], Items(report, "skipped"));
        Assert.All(_consul.Requests, request => Assert.StartsWith("GET ", request, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Migrate_DenyIntentionLeftBehind_WildcardAllowIsHeldBack()
    {
        Entries("service-intentions", """
            {"Kind":"service-intentions","Name":"*","Sources":[{"Name":"*","Action":"allow"}]},
            {"Kind":"service-intentions","Name":"db","Sources":[{"Name":"web","Action":"deny"},{"Name":"a b","Action":"allow"}]}
            """);

        var (code, report) = await MigrateAsync();

        Assert.Equal(1, code);
        Assert.Equal(["service-intentions db", "service-intentions *"], Items(report, "skipped"));
        Assert.Empty(Written("PUT /v1/config?cas=0"));
    }

    [Fact]
    public async Task Migrate_Acls_AreLinkedByNameAndHeldBackWithTheirDependencies()
    {
        _consul.On("GET /v1/acl/policies", """
                [{"ID":"00000000-0000-0000-0000-000000000002","Name":"builtin/global-read-only"},{"ID":"p1","Name":"app"},
                 {"ID":"p2","Name":"tenant"}]
                """)
            .On("GET /v1/acl/policy/p1", """{"ID":"p1","Name":"app","Description":"","Rules":"operator = \"read\"","Hash":"aA=="}""")
            .On("GET /v1/acl/policy/p2", """{"ID":"p2","Name":"tenant","Rules":"namespace \"a\" { policy = \"deny\" }"}""")
            .On("GET /v1/acl/roles", """[{"ID":"r1","Name":"tenants","Policies":[{"ID":"p1","Name":"app"},{"ID":"p2","Name":"tenant"}]}]""")
            .On("GET /v1/acl/tokens", $$$"""
                [{"AccessorID":"t1","SecretID":"{{{Secret}}}","Local":false,"ExpirationTime":"2030-01-01T03:00:00.123456789+01:00",
                  "Policies":[{"ID":"p1","Name":"app"},{"ID":"00000000-0000-0000-0000-000000000001","Name":"renamed"}],
                  "TemplatedPolicies":[{"TemplateID":"x","TemplateName":"builtin/service","TemplateVariables":{"name":"web"}}]},
                 {"AccessorID":"t2","SecretID":"{{{Secret}}}","Roles":[{"ID":"r1","Name":"tenants"}]},
                 {"AccessorID":"t3","SecretID":"<hidden>"},{"AccessorID":"t4","SecretID":"{{{Secret}}}","AuthMethod":"k8s"},
                 {"AccessorID":"expired","SecretID":"{{{Secret}}}","ExpirationTime":"2029-01-01T00:00:00Z"}]
                """)
            .On("GET /v1/acl/auth-methods", """[{"Name":"k8s","Type":"kubernetes"},{"Name":"aws","Type":"aws-iam"}]""")
            .On("GET /v1/acl/auth-method/k8s", """{"Name":"k8s","Type":"kubernetes","Config":{"Host":"https://k8s.example"}}""")
            .On("GET /v1/acl/auth-method/aws", """{"Name":"aws","Type":"aws-iam","Config":{}}""")
            .On("GET /v1/acl/binding-rules", """
                [{"ID":"b1","AuthMethod":"k8s","BindType":"service","BindName":"web"},
                 {"ID":"b2","AuthMethod":"k8s","BindType":"role","BindName":"${serviceaccount.name}"},
                 {"ID":"b3","AuthMethod":"aws","BindType":"service","BindName":"web"}]
                """);

        var (code, report) = await MigrateAsync();

        Assert.Equal(1, code);
        Assert.Equal(["policy app", "token t1", "auth-method k8s", "binding-rule k8s/service/web"], Items(report, "created"));
        Assert.Equal(
            [
                "policy tenant", "role tenants", "token t2", "token t3", "token t4", "auth-method aws",
                "binding-rule k8s/role/${serviceaccount.name}", "binding-rule aws/service/web",
            ],
            Items(report, "skipped"));
        Assert.Equal(
            JsonNode.Parse($$$"""
                {"AccessorID":"t1","ExpirationTime":"2030-01-01T02:00:00Z",
                 "Policies":[{"ID":"00000000-0000-0000-0000-000000000001"},{"Name":"app"}],"SecretID":"{{{Secret}}}",
                 "TemplatedPolicies":[{"TemplateName":"builtin/service","TemplateVariables":{"Name":"web"}}]}
                """)!.ToJsonString(),
            Assert.Single(Written("PUT /v1/acl/token")).ToJsonString());
        Assert.DoesNotContain(Secret, report.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Migrate_OidcMethod_IsCopiedWithItsSecretOnce()
    {
        const string List = """[{"Name":"sso","Type":"oidc"}]""";
        _consul.On("GET /v1/acl/auth-methods", List)
            .On("GET /v1/acl/auth-method/sso", """{"Name":"sso","Type":"oidc","Config":{"OIDCClientSecret":"s3cret"}}""");
        await MigrateAsync("--only", "acl");
        _target.On("GET /v1/acl/auth-methods", List).On(
            "GET /v1/acl/auth-method/sso",
            """{"Name":"sso","Type":"oidc","MaxTokenTTL":"1h0m0s","Config":{"OIDCClientSecret":"<hidden>"}}""");

        var (_, again) = await MigrateAsync("--only", "acl", "--overwrite");

        Assert.Equal("s3cret", (string?)Assert.Single(Written("PUT /v1/acl/auth-method"))["Config"]!["OIDCClientSecret"]);
        Assert.Equal(["auth-method sso"], Items(again, "unchanged"));
    }

    [Fact]
    public async Task Migrate_OidcMethodWithoutPkce_KeepsItOff_AndWarnsOfItsTokenNames()
    {
        _consul.On("GET /v1/acl/auth-methods", """[{"Name":"sso","Type":"oidc"}]""").On(
            "GET /v1/acl/auth-method/sso", """{"Name":"sso","Type":"oidc","TokenNameFormat":"x","Config":{"OIDCClientUsePKCE":false}}""");

        var (_, report) = await MigrateAsync("--only", "acl");

        var written = Assert.Single(Written("PUT /v1/acl/auth-method"));
        Assert.Equal((false, null), ((bool?)written["Config"]?["OIDCClientUsePKCE"], written["TokenNameFormat"]));
        Assert.Contains("TokenNameFormat", report["Warnings"]!.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Migrate_TransactionFails_ReportsOnlyTheKeyThatWasRejected()
    {
        _consul.On("GET /v1/kv/?recurse", """[{"Key":"a","Flags":1,"Value":"AP8="},{"Key":"b","Flags":0,"Value":null}]""");
        _target.On("PUT /v1/txn", """{"Errors":[{"OpIndex":1}]}""", 409)
            .On("PUT /v1/kv/a?flags=1&cas=0", "true").On("PUT /v1/kv/b?flags=0&cas=0", "false");

        var (code, report) = await MigrateAsync();

        Assert.Equal((1, "key a", "key b"), (code, Assert.Single(Items(report, "created")), Assert.Single(Items(report, "skipped"))));
    }

    [Theory]
    [InlineData("[]", 200)]
    [InlineData("", 404)]
    public async Task Migrate_FilteredListing_IsReported(string body, int status)
    {
        Assert.Equal(0, (await MigrateAsync()).Code);
        _consul.On("GET /v1/kv/?recurse", body, status).WithHeader("GET /v1/kv/?recurse", Filtered, "true");

        var (code, report) = await MigrateAsync();

        Assert.Equal((1, "key (hidden)"), (code, Assert.Single(Items(report, "skipped"))));
    }

    [Fact]
    public async Task Migrate_TargetAllowsByDefault_Warns()
    {
        const string Check = "GET /v1/connect/intentions/check?source=konsulctl-migrate-a&destination=konsulctl-migrate-b";
        _consul.On(Check, """{"Allowed":false}""").WithHeader("GET /v1/agent/self", "X-Consul-Default-ACL-Policy", "deny");
        _target.On(Check, """{"Allowed":true}""").On("GET /v1/agent/self", "{}")
            .WithHeader("GET /v1/agent/self", "X-Consul-Default-ACL-Policy", "allow");

        var (code, report) = await MigrateAsync();

        Assert.Equal(0, code);
        Assert.Matches("--acl-default-policy.*--default-intention-policy deny", report["Warnings"]!.ToJsonString());
    }

    [Fact]
    public async Task Migrate_NoSourceToken_DoesNotSendTheTargetsAndSaysThatDataMayBeHidden()
    {
        var run = await CliRun.OfAsync(
            ["migrate", "--from", _consul.Address, "--address", _target.Address], new() { ["CONSUL_HTTP_TOKEN"] = "target" });

        Assert.Equal((1, "", "target"), (run.Code, _consul.LastToken, _target.LastToken));
        Assert.Contains("ACLs may hide keys", run.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Migrate_WrongEnds_StopBeforeAnyWrite()
    {
        var swapped = await CliRun.OfAsync(["migrate", "--from", _target.Address, "--address", _consul.Address]);
        _consul.On("GET /v1/acl/token/self", "ACL not found", 403);
        var denied = await CliRun.OfAsync(["migrate", "--from", _consul.Address, "--from-token", "x", "--address", _target.Address]);
        _consul.On("GET /v1/status/leader", "<html>", 404);
        var foreign = await CliRun.OfAsync(["migrate", "--from", _consul.Address, "--address", _target.Address]);

        Assert.Equal((64, 77, 1), (swapped.Code, denied.Code, foreign.Code));
        Assert.Contains("is Consul; set --address", swapped.Error, StringComparison.Ordinal);
        Assert.Contains("does not respond like Consul's HTTP API", foreign.Error, StringComparison.Ordinal);
        Assert.DoesNotContain(_consul.Requests.Concat(_target.Requests), r => r.StartsWith("PUT", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Migrate_PermissionsBesideAWildcardDeny_NamesTheEntriesThatBecomeStricter()
    {
        Entries("proxy-defaults", """{"Kind":"proxy-defaults","Name":"global","Config":{"protocol":"http"}}""");
        Entries("service-intentions", """
            {"Kind":"service-intentions","Name":"*","Sources":[{"Name":"*","Action":"deny"}]},
            {"Kind":"service-intentions","Name":"api","Sources":[{"Name":"web",
             "Permissions":[{"Action":"allow","HTTP":{"PathPrefix":"/public"}}]}]},
            {"Kind":"service-intentions","Name":"whole","Sources":[{"Name":"web",
             "Permissions":[{"Action":"allow","HTTP":{"PathPrefix":"/"}}]}]}
            """);

        var (_, report) = await MigrateAsync();

        Assert.StartsWith("service-intentions \"api\": a request from web ", (string?)Assert.Single(report["Warnings"]!.AsArray()));
    }

    [Fact]
    public async Task Migrate_ProviderWithoutAudiences_IsSkipped()
    {
        Entries("jwt-provider", """{"Kind":"jwt-provider","Name":"idp","JSONWebKeySet":{"Local":{"Filename":"/keys"}}}""");

        var (_, report) = await MigrateAsync();

        Assert.Equal(["jwt-provider idp"], Items(report, "skipped"));
    }

    private static IEnumerable<string> Items(JsonNode report, string result) =>
        report["Items"]!.AsArray().Where(i => (string?)i!["Result"] == result).Select(i => $"{i!["Kind"]} {i["Name"]}");

    private void Entries(string kind, string entries) => _consul.On($"GET /v1/config/{kind}", $"[{entries}]");

    private IEnumerable<JsonNode> Written(string request) =>
        _target.Requests.Zip(_target.Bodies).Where(r => r.First == request).Select(r => JsonNode.Parse(Encoding.UTF8.GetString(r.Second))!);

    private async Task<(int Code, JsonNode Report)> MigrateAsync(params string[] more)
    {
        var run = await CliRun.OfAsync(
            ["migrate", "--from", _consul.Address, "--from-token", "source", "--address", _target.Address, "-o", "json", .. more]);
        Assert.True(run.Out.Length > 0, run.Error);
        return (run.Code, JsonNode.Parse(run.Out)!);
    }
}
