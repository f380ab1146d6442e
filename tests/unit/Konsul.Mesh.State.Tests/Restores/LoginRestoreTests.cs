using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.State.Acl;

namespace Konsul.Mesh.State.Tests.Restores;

public sealed class LoginRestoreTests
{
    private static readonly AclAuthMethod Method = new() { Id = "k8s", Type = "kubernetes" };
    private static readonly AclBindingRule Rule = new() { Id = "rule", AuthMethod = "k8s", BindName = "web" };
    private static readonly AclPolicy Policy = new() { Id = "policy", Name = "web" };

    private readonly StoreFixture _mesh = RestoreScene.NewMesh();

    public LoginRestoreTests()
    {
        Set(Method, isNew: true);
        Set(Rule, isNew: true);
        Set(Policy, isNew: true);
    }

    [Fact]
    public void Restore_KeepsLaterLoginsWithTheirExpiry_AndRevivesNoLogout()
    {
        Set(Login("ended"), isNew: true);
        var snapshot = _mesh.Save();
        _mesh.Do(new DeleteAcl { Kind = AclKind.Token, Id = "ended" });
        Set(Login("running"), isNew: true);
        Set(Login("static") with { AuthMethod = "" }, isNew: true);
        Set(Rule with { Id = "added after the login" }, isNew: true);
        Set(Method with { Config = """{"ServiceAccountJWT":"renewed"}""" });

        _mesh.Restore(snapshot);

        Assert.Equal([AclToken.AnonymousId, "running"], _mesh.View.Acl.Tokens.Select(token => token.Id));
        Assert.Equal(["running"], _mesh.View.Deadlines.Select(deadline => deadline.Key));
    }

    [Theory]
    [InlineData("new method")]
    [InlineData("edited method")]
    [InlineData("new rule")]
    [InlineData("edited rule")]
    [InlineData("renamed policy")]
    [InlineData("edited token")]
    [InlineData("new AppRole")]
    public void Restore_LoginThatOnlyALaterChangeAllowed_IsRevoked(string change)
    {
        var snapshot = _mesh.Save();
        var token = Login("t");
        switch (change)
        {
            case "new method":
                Set(new AclAuthMethod { Id = "other" }, isNew: true);
                token = token with { AuthMethod = "other" };
                break;
            case "edited method":
                Set(Method with { Config = """{"Host":"elsewhere"}""" });
                break;
            case "new rule":
                Set(Rule with { Id = "wider" }, isNew: true);
                break;
            case "edited rule":
                Set(Rule with { BindName = "admin" });
                break;
            case "renamed policy":
                Set(Policy with { Name = "other" });
                break;
            case "new AppRole":
                _mesh.Set("\0konsul.reserved.system\0approle/roles/admin", "{}");
                token = token with { AuthMethod = "approle" };
                break;
        }

        Set(token, isNew: true);
        if (change == "edited token")
            Set(token with { Roles = ["admin"] });

        _mesh.Restore(snapshot);

        Assert.Null(_mesh.View.Acl.TokenBySecret("t"));
    }

    private static AclToken Login(string id) => new()
    {
        Id = id,
        SecretId = id,
        AuthMethod = "k8s",
        Grants = new() { Policies = [Policy.Id] },
        ExpirationTime = DateTimeOffset.UnixEpoch,
    };

    private void Set<T>(T record, bool isNew = false)
        where T : AclRecord => _mesh.Do(new SetAcl<T> { Record = record, IsNew = isNew });
}
