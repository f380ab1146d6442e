using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Model.Tests.Acl;

public sealed class AclAuthorizerTests
{
    private const string Letters = "cab/";

    [Theory]
    [InlineData("app/x", AclAccess.Write, true)]
    [InlineData("app/secret", AclAccess.Read, false)]
    [InlineData("app/secret/x", AclAccess.Write, true)]
    [InlineData("app/locked/x", AclAccess.Read, false)]
    [InlineData("app/locked/open", AclAccess.Read, true)]
    [InlineData("app/locked/open", AclAccess.Write, false)]
    [InlineData("other", AclAccess.Read, false)]
    [InlineData("ap", AclAccess.Read, false)]
    public void Allows_SeveralRulesFit_TheLongestHoldsAndExactBeatsPrefix(string key, AclAccess access, bool allowed) =>
        Assert.Equal(allowed, Compile("""
            key_prefix "app/" { policy = "write" }
            key "app/secret" { policy = "deny" }
            key_prefix "app/secret" { policy = "write" }
            key_prefix "app/locked/" { policy = "deny" }
            key "app/locked/open" { policy = "read" }
            """).Allows(AclResource.Key, access, key));

    [Theory]
    [InlineData("read", "list", AclAccess.List, true)]
    [InlineData("list", "write", AclAccess.Write, true)]
    [InlineData("write", "deny", AclAccess.Read, false)]
    [InlineData("deny", "write", AclAccess.Read, false)]
    public void Allows_PoliciesDisagreeOnOneName_DenyBeatsWriteBeatsListBeatsRead(string one, string other, AclAccess access, bool allowed) =>
        Assert.Equal(allowed, Compile($"key \"a\" {{ policy = \"{one}\" }}", $"key \"a\" {{ policy = \"{other}\" }}").Allows(AclResource.Key, access, "a"));

    [Fact]
    public void Allows_NoRule_TheDefaultHoldsExceptForAcls()
    {
        var open = AclAuthorizer.Compile([], allowsByDefault: true);

        Assert.True(open.Allows(AclResource.Key, AclAccess.Write, "a"));
        Assert.True(open.Allows(AclResource.Operator, AclAccess.Write));
        Assert.False(open.Allows(AclResource.Acl, AclAccess.Read));
        Assert.False(AclAuthorizer.Compile([], allowsByDefault: false).Allows(AclResource.Key, AclAccess.Read, "a"));
    }

    [Fact]
    public void Allows_MeshAndPeeringWithoutRules_FollowOperator()
    {
        var authorizer = Compile("operator = \"write\" peering = \"read\"");

        Assert.True(authorizer.Allows(AclResource.Mesh, AclAccess.Write));
        Assert.False(authorizer.Allows(AclResource.Peering, AclAccess.Write));
        Assert.False(authorizer.Allows(AclResource.Keyring, AclAccess.Read));
    }

    [Fact]
    public void Allows_IntentionsOfAnyService_NeedAllToWriteAndOneToRead()
    {
        var one = Compile("service \"web\" { policy = \"write\" intentions = \"write\" }");
        var all = Compile("service_prefix \"\" { policy = \"write\" intentions = \"write\" }");

        Assert.Equal((true, false), (one.Allows(AclResource.Intention, AclAccess.Read, "*"), one.Allows(AclResource.Intention, AclAccess.Write, "*")));
        Assert.Equal((true, true), (all.Allows(AclResource.Intention, AclAccess.Read, "*"), all.Allows(AclResource.Intention, AclAccess.Write, "*")));
    }

    [Fact]
    public void Allows_ServiceIdentity_WritesItselfAndItsSidecarAndSeesTheRest()
    {
        var web = Compile(AclTemplate.Service.Render("web"));

        Assert.True(web.Allows(AclResource.Service, AclAccess.Write, "web"));
        Assert.True(web.Allows(AclResource.Service, AclAccess.Write, "web-sidecar-proxy"));
        Assert.False(web.Allows(AclResource.Service, AclAccess.Write, "web2"));
        Assert.True(web.Allows(AclResource.Service, AclAccess.Read, "api"));
        Assert.True(web.Allows(AclResource.Node, AclAccess.Read, "n1"));
        Assert.False(web.Allows(AclResource.Key, AclAccess.Read, "a"));
    }

    /// <summary>Against the rules spelled out, for every short name. One letter is in no rule, so that there is always a name that none fits.</summary>
    [Fact]
    public void Compile_RandomRules_AnswersAsTheNaiveReference()
    {
        string[] names = [.. Names(4)];
        string[] ruled = [.. names.Where(n => n.Length <= 2 && !n.Contains(Letters[0]))];
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            AclRule[] rules =
            [
                .. Enumerable.Range(0, random.Next(12))
                    .Select(_ => new AclRule(AclResource.Key, ruled[random.Next(ruled.Length)], random.Next(2) == 0, (AclLevel)random.Next(4))),
            ];
            var byDefault = random.Next(2) == 0;
            var authorizer = AclAuthorizer.Compile(rules, byDefault);
            var levels = names.ToDictionary(n => n, n => Reference(rules, n, byDefault));
            foreach (var (access, needed) in new[] { (AclAccess.Read, AclLevel.Read), (AclAccess.List, AclLevel.List), (AclAccess.Write, AclLevel.Write) })
            {
                foreach (var (name, level) in levels)
                    Assert.True(level >= needed == authorizer.Allows(AclResource.Key, access, name), $"seed {seed}, {access} of \"{name}\"");
                foreach (var prefix in names.Where(n => n.Length <= 3))
                {
                    var all = levels.All(l => l.Value >= needed || !l.Key.StartsWith(prefix, StringComparison.Ordinal));
                    Assert.True(all == authorizer.AllowsPrefix(AclResource.Key, access, prefix), $"seed {seed}, {access} below \"{prefix}\"");
                }

                Assert.True(levels.Any(l => l.Value >= needed) == authorizer.AllowsAny(AclResource.Key, access), $"seed {seed}, {access} of any");
            }
        }
    }

    private static AclLevel Reference(AclRule[] rules, string name, bool byDefault)
    {
        var fit = rules.Where(r => r.IsPrefix ? name.StartsWith(r.Name, StringComparison.Ordinal) : name == r.Name)
            .GroupBy(r => (r.IsPrefix, r.Name.Length)).OrderBy(g => g.Key.IsPrefix).ThenByDescending(g => g.Key.Length).FirstOrDefault();
        return fit is null ? byDefault ? AclLevel.Write : AclLevel.Deny
            : fit.Any(r => r.Level == AclLevel.Deny) ? AclLevel.Deny
            : fit.Max(r => r.Level);
    }

    /// <summary>All of up to so many letters, the shortest first.</summary>
    private static IEnumerable<string> Names(int length)
    {
        string[] last = [""];
        for (var i = 0; i <= length; i++)
        {
            foreach (var name in last)
                yield return name;
            last = [.. last.SelectMany(name => Letters.Select(letter => name + letter))];
        }
    }

    private static AclAuthorizer Compile(params string[] policies) => AclAuthorizer.Compile(policies.SelectMany(p => AclRuleParser.Parse(p)), allowsByDefault: false);
}
