using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Model.Tests.Acl;

public sealed class SecretRulesTests
{
    [Theory]
    [InlineData(AclResource.Secret)]
    [InlineData(AclResource.Database)]
    public void Allows_OnlyTheManagementPolicyGrantsItWithoutARule(AclResource resource)
    {
        bool Allows(AclPolicy policy) =>
            AclAuthorizer.Compile(AclRuleParser.Parse(policy), allowsByDefault: true).Allows(resource, AclAccess.Read, "a");

        Assert.True(Allows(AclPolicy.GlobalManagement));
        Assert.False(Allows(AclPolicy.GlobalReadOnly));
        Assert.False(Allows(new AclPolicy { Rules = """key_prefix "" { policy = "write" } operator = "write" """ }));
    }
}
