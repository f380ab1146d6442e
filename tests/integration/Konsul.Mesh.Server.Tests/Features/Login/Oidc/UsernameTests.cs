using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Tests.Features.Rollouts;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Tests.Features.Login.Oidc;

public sealed class UsernameTests : GuardedServer
{
    private const string Secret = "5ec2e700-0000-4000-8000-000000000001";

    [Fact]
    public async Task Username_OfAnLdapToken_IsStoredWithTheRolloutAndItsRevision()
    {
        var token = new AclToken
        {
            Id = "a11ce000-0000-4000-8000-000000000001",
            SecretId = Secret,
            AuthMethod = "corp",
            Description = LoginDescription.Of(new() { ["username"] = "alice" }),
            Grants = AclGrants.None with { Policies = [AclPolicy.GlobalManagementId] },
        };
        await ProposeAsync(new SetAcl<AclAuthMethod> { Record = new() { Id = "corp", Type = "ldap" }, IsNew = true });
        await ProposeAsync(new SetAcl<AclToken> { Record = token, IsNew = true });

        Assert.StartsWith("200", await SendAsync("POST /v1/mesh/rollouts", $"{{'Entries':[{Router}]}}", Secret), StringComparison.Ordinal);

        Assert.Equal("alice", Assert.Single(View.Rollouts.All).Stamp.Username);
        Assert.Equal("alice", View.History.All.MaxBy(revision => revision.Index)!.Stamp.Username);
    }

    private async Task ProposeAsync(Command command) => await Acl.Server.Server.Log.ProposeAsync(CommandCodec.Encode(command));
}
