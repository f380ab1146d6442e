using System.Text;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.Server.Tests.Features.Rollouts;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.Server.Tests.Features.Login.Oidc;

/// <summary>A person can have a token from LDAP while a 0.3.0 server still runs, which would drop the name from its state.</summary>
public sealed class UsernameUpgradeTests : GuardedServer
{
    private const string Secret = "5ec2e700-0000-4000-8000-000000000001";

    [Theory]
    [InlineData(false, "alice")]
    [InlineData(true, null)]
    public async Task Username_IsStoredOnlyOnceEveryServerKnowsIt(bool hasOldServer, string? expected)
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
        if (hasOldServer)
            await AddServerWithoutAsync(ServerFeatures.OidcLogin);

        Assert.StartsWith("200", await SendAsync("POST /v1/mesh/rollouts", $"{{'Entries':[{Router}]}}", Secret), StringComparison.Ordinal);

        Assert.Equal(expected, Assert.Single(View.Rollouts.All).Stamp.Username);
        Assert.Equal(expected, View.History.All.MaxBy(revision => revision.Index)!.Stamp.Username);
    }

    [Theory]
    [InlineData(null, 4)]
    [InlineData("alice", 5)]
    public void Command_HasANewVersionOnlyWithAUsername(string? username, byte version)
    {
        var command = new DeleteConfigEntry { Kind = "mesh", Name = "mesh", UsesBudgets = true, Stamp = new() { Username = username } };

        var bytes = CommandCodec.Encode(command);

        Assert.Equal(version, bytes[2]);
        Assert.Equal(username is not null, Encoding.UTF8.GetString(bytes).Contains("Username", StringComparison.Ordinal));
        Assert.Equal(command, CommandCodec.Decode(bytes));
    }

    private async Task ProposeAsync(Command command) => await Acl.Server.Server.Log.ProposeAsync(CommandCodec.Encode(command));
}
