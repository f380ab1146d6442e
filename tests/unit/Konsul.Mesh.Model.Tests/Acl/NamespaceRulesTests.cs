using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Model.Tests.Acl;

public sealed class NamespaceRulesTests
{
    private const string Layers = """
        service_prefix "" { policy = "read" }
        service_prefix "pro" { policy = "write" }
        namespace_prefix "" { service "status" { policy = "read" } }
        namespace_prefix "team-" {
          service_prefix "" { policy = "read" }
          service "api" { policy = "write" }
        }
        namespace "team-a" { service "db" { policy = "write" } }
        namespace "team-b" { service_prefix "" { policy = "deny" } }
        """;

    [Theory]
    [InlineData("web", AclLevel.Read)]
    [InlineData("default/prod/api", AclLevel.Write)]
    [InlineData("prod/api", AclLevel.Deny)]
    [InlineData("prod/status", AclLevel.Read)]
    [InlineData("team-a/db", AclLevel.Write)]
    [InlineData("team-a/api", AclLevel.Write)]
    [InlineData("team-a/web", AclLevel.Read)]
    [InlineData("team-b/api", AclLevel.Deny)]
    [InlineData("team-b/status", AclLevel.Deny)]
    [InlineData("team-c/db", AclLevel.Read)]
    public void Allows_Service_FollowsTheMostSpecificBlockWithAMatchingRule(string name, AclLevel expected) =>
        Assert.Equal(expected, LevelOf(Compile(Layers), AclResource.Service, name));

    [Fact]
    public void Parse_Json_EqualsHcl() => Assert.Equal(
        AclRuleParser.Parse("""namespace "prod" { key_prefix "a/" { policy = "list" } }""").AsEnumerable(),
        AclRuleParser.Parse("""{"namespace":[{"prod":[{"key_prefix":[{"a/":[{"policy":"list"}]}]}]}]}"""));

    [Theory]
    [InlineData("""key_prefix "" { policy = "write" }""", AclLevel.Write)]
    [InlineData("""key_prefix "app/" { policy = "write" }""", AclLevel.Deny)]
    [InlineData("""{"key_prefix":{"\u0000prod\u0000app/":{"policy":"read"}}}""", AclLevel.Read)]
    [InlineData("""{"key_prefix":{"":{"policy":"write"},"\u0000":{"policy":"deny"}}}""", AclLevel.Deny)]
    [InlineData("""namespace "default" { key_prefix "" { policy = "write" } }""", AclLevel.Deny)]
    [InlineData("""key_prefix "" { policy = "write" } namespace "prod" { key_prefix "" { policy = "read" } }""", AclLevel.Read)]
    public void Allows_KeyInANamespace_KeepsTheMeaningOfTopLevelRules(string rules, AclLevel expected) =>
        Assert.Equal(expected, LevelOf(Compile(rules), AclResource.Key, NamespacedKey.Of("prod", "app/x")));

    [Theory]
    [InlineData("""session "n1" { policy = "write" }""", AclLevel.Write, AclLevel.Write)]
    [InlineData("""namespace "prod" { session_prefix "" { policy = "write" } }""", AclLevel.Deny, AclLevel.Write)]
    public void Allows_Session_TopLevelRulesCoverEveryNamespace(string rules, AclLevel inDefault, AclLevel inProd)
    {
        Assert.Equal(inDefault, LevelOf(Compile(rules), AclResource.Session, "n1"));
        Assert.Equal(inProd, LevelOf(Compile(rules), AclResource.Session, NamespacedKey.Of("prod", "n1")));
    }

    [Fact]
    public void Allows_IntentionWildcards_NeedWriteOnAllThatTheyCover()
    {
        const string all = """service_prefix "" { policy = "read" intentions = "write" }""";
        string[] wildcards = ["*", "prod/*", "*/*"];
        IEnumerable<string> Writable(string rules) =>
            wildcards.Where(w => Compile(rules).Allows(AclResource.Intention, AclAccess.Write, w));

        Assert.Equal(["*"], Writable(all));
        Assert.Equal(["prod/*"], Writable($$"""namespace "prod" { {{all}} }"""));
        Assert.Equal(wildcards, Writable($$"""namespace_prefix "" { {{all}} }"""));
        Assert.Equal(
            ["*", "prod/*"], Writable($$"""namespace_prefix "" { {{all}} } namespace_prefix "x" { service "a" { policy = "read" } }"""));
    }

    [Fact]
    public void Render_QualifiedIdentity_ReadsOnlyItsNamespace()
    {
        var api = Compile(AclTemplate.Service.Render("prod/api"));
        string[] names = ["prod/api", "prod/api-sidecar-proxy", "prod/web", "api", "staging/api"];

        Assert.Equal(
            [AclLevel.Write, AclLevel.Write, AclLevel.Read, AclLevel.Deny, AclLevel.Deny],
            names.Select(name => LevelOf(api, AclResource.Service, name)));
        Assert.Equal(AclLevel.Deny, LevelOf(Compile(AclTemplate.Service.Render("api")), AclResource.Service, "prod/api"));
        Assert.False(AclTemplate.Node.Accepts("prod/n1"));
    }

    [Fact]
    public void BuiltIns_WithOtherPolicies_CoverEveryNamespace()
    {
        static AclAuthorizer With(AclPolicy builtIn, string rules) =>
            AclAuthorizer.Compile(AclRuleParser.Parse(builtIn).Concat(AclRuleParser.Parse(rules)), allowsByDefault: false);
        var reader = With(AclPolicy.GlobalReadOnly, """namespace_prefix "" { service_prefix "a" { policy = "write" } }""");
        var manager = With(AclPolicy.GlobalManagement, AclTemplate.Service.Render("prod/api"));

        Assert.True(manager.AllowsPrefix(AclResource.Service, AclAccess.Write, ""));
        Assert.True(reader.AllowsPrefix(AclResource.Service, AclAccess.Read, ""));
        Assert.True(reader.Allows(AclResource.Service, AclAccess.Write, "prod/api"));
        Assert.True(Compile(AclTemplate.All["builtin/dns"].Text).AllowsPrefix(AclResource.Service, AclAccess.Read, ""));
    }

    private static AclAuthorizer Compile(string rules) => AclAuthorizer.Compile(AclRuleParser.Parse(rules), allowsByDefault: false);

    private static AclLevel LevelOf(AclAuthorizer authorizer, AclResource resource, string name) =>
        authorizer.Allows(resource, AclAccess.Write, name) ? AclLevel.Write
        : authorizer.Allows(resource, AclAccess.Read, name) ? AclLevel.Read
        : AclLevel.Deny;
}
