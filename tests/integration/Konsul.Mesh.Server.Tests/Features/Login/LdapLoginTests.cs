using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Server.Features.Login;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;
using VaultSharp;
using VaultSharp.V1.AuthMethods.LDAP;

namespace Konsul.Mesh.Server.Tests.Features.Login;

public sealed class LdapLoginTests(AclServer acl, LdapDirectory directory) : IClassFixture<AclServer>, IClassFixture<LdapDirectory>
{
    private const string Password = LdapDirectory.Password;

    [Theory]
    [InlineData("{}", "alice", "engineering,user-alice")]
    [InlineData("{}", " ALICE ", "engineering,user-alice")]
    [InlineData("{}", "bob", "ops,user-bob")]
    [InlineData("""{"NestedGroups":true}""", "alice", "engineering,staff,user-alice")]
    [InlineData("""{"NestedGroups":true,"GroupFilter":"(objectClass=groupOfNames)"}""", "alice", "engineering,user-alice")]
    [InlineData("""{"GroupDN":null}""", "alice", "engineering,user-alice")]
    [InlineData("""{"GroupDN":null,"NestedGroups":true}""", "alice", "engineering,staff,user-alice")]
    [InlineData("""{"GroupDN":null,"BindDN":null,"BindPassword":null}""", "alice", "engineering,user-alice")]
    [InlineData("""{"URLs":["{starttls}"],"StartTLS":true}""", "alice", "engineering,user-alice")]
    [InlineData("""{"URLs":["ldaps://127.0.0.1:1","{url}"]}""", "alice", "engineering,user-alice")]
    [InlineData("""{"UserAttribute":"cn"}""", "smith, alice (r&d)", "engineering")]
    [InlineData("{}", LdapDirectory.OddUser, "zoe")]
    public async Task Login_GrantsWhatTheUsersGroupsAreBoundTo(string change, string user, string services)
    {
        var reply = await LoginAsync(await CreateAsync(change), user, Password);

        Assert.True(reply.Status == HttpStatusCode.OK, reply.Text);
        var granted = reply.Json.GetProperty("ServiceIdentities").EnumerateArray().Select(s => s.Text("ServiceName"));
        Assert.Equal(services, string.Join(',', granted.Order()));
        Assert.Equal(
            TimeSpan.FromHours(1),
            reply.Json.GetProperty("ExpirationTime").GetDateTimeOffset() - reply.Json.GetProperty("CreateTime").GetDateTimeOffset());
    }

    [Fact]
    public async Task Login_WrongCredentials_AreDeniedAlike()
    {
        var method = await CreateAsync("""{"UserFilter":"(!(employeeType=contractor))"}""");
        (string User, string Password)[] wrong =
        [
            ("alice", "wrong"), ("alice", Password.Trim()), ("nobody", Password), ("twin", Password), ("bob", Password), ("ali*", Password),
            ("alice)(uid=alice", Password), (@"\61lice", Password), ("alice\0", Password), ("alice", "\0"), (new('a', 5000), Password),
        ];

        foreach (var (user, password) in wrong)
        {
            var reply = await LoginAsync(method, user, password);
            Assert.Equal((HttpStatusCode.Forbidden, "Permission denied: invalid username or password"), (reply.Status, reply.Text));
        }

        Assert.Equal("Permission denied: a username and a password are required", (await LoginAsync(method, "alice", "")).Text);
    }

    [Theory]
    [InlineData("""{"CACert":null}""", "no LDAP server")]
    [InlineData("""{"URLs":["{starttls}"],"StartTLS":true,"CACert":null}""", "no LDAP server")]
    [InlineData("""{"URLs":["{localhost}"]}""", "no LDAP server")]
    [InlineData("""{"URLs":["{starttls}"],"CACert":null}""", "no LDAP server")]
    [InlineData("""{"GroupDN":"ou=Missing,dc=company,dc=com"}""", "no LDAP server")]
    [InlineData("""{"BindPassword":"wrong"}""", "rejected the auth method's BindDN or BindPassword")]
    public async Task Login_UntrustedOrMisconfiguredServer_IsUnavailable(string change, string reason)
    {
        var reply = await LoginAsync(await CreateAsync(change), "alice", Password);

        Assert.Equal(HttpStatusCode.ServiceUnavailable, reply.Status);
        Assert.Contains(reason, reply.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ldap", false)]
    [InlineData("ldap", true)]
    [InlineData("ldaps", false)]
    public async Task Verify_ServerThatNeverResponds_TimesOutAndTheNextIsTried(string scheme, bool startTls)
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var time = new ManualTimeProvider();
        var config = Config($$"""{"URLs":["{{scheme}}://{{silent.LocalEndpoint}}","{url}"]}""");
        config["StartTLS"] = startTls;
        var login = new LdapVerifier(time, NullLogger.Instance)
            .VerifyAsync(LdapConfig.Parse(config.ToJsonString()), LdapDirectory.BindPassword, "alice", Password, CancellationToken.None);
        using var connection = await silent.AcceptSocketAsync();
        Assert.Equal(1, await connection.ReceiveAsync(new byte[1]));

        time.Advance(TimeSpan.FromMinutes(1));

        Assert.Equal("alice", (string?)(await login)["user"]!["name"]);
    }

    [Fact]
    public async Task BindPassword_IsNeitherReturnedNorStored_AndSurvivesAnUpdate()
    {
        var method = await CreateAsync($$"""{"BindPassword":null,"bindpassword":"{{LdapDirectory.BindPassword}}"}""");
        var read = JsonNode.Parse((await acl.MustAsync("GET", $"/v1/acl/auth-method/{method}")).Text)!;
        Assert.Equal("<hidden>", (string?)read["Config"]!["bindpassword"]);
        var stored = Convert.FromBase64String(LdapConfig.Parse(acl.Server.Server.State.Acl.AuthMethod(method)!.Config).BindPassword);
        Assert.DoesNotContain(LdapDirectory.BindPassword, Encoding.Latin1.GetString(stored), StringComparison.Ordinal);

        read["Config"]!["NestedGroups"] = true;
        await acl.MustAsync("PUT", $"/v1/acl/auth-method/{method}", read.ToJsonString());
        Assert.Contains("staff", (await LoginAsync(method, "alice", Password)).Text, StringComparison.Ordinal);

        read["Config"]!["URLs"] = new JsonArray("ldaps://127.0.0.1:1");
        var moved = await acl.AsAsync(AclServer.Root, "PUT", $"/v1/acl/auth-method/{method}", read.ToJsonString());
        Assert.Contains("BindPassword must be given again", moved.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"URLs":null}""", "URLs is required")]
    [InlineData("""{"URLs":["ldap://ldap.invalid"]}""", "plain text")]
    [InlineData("""{"URLs":["ldap.invalid:636"]}""", "must be ldaps://")]
    [InlineData("""{"StartTLS":true}""", "only to ldap://")]
    [InlineData("""{"CACert":"/etc/ssl/ca.pem"}""", "PEM")]
    [InlineData("""{"BindPassword":""}""", "must be set together")]
    [InlineData("""{"UserDN":"people"}""", "UserDN must be")]
    [InlineData("""{"UserAttribute":"uid=*)(cn"}""", "UserAttribute must be")]
    [InlineData("""{"UserFilter":"(a=b))(|(c=d)"}""", "UserFilter must be")]
    [InlineData("""{"GroupFilter":"(member={{.UserDN}})"}""", "without placeholders")]
    [InlineData("""{"InsecureTLS":true}""", "unknown field")]
    public void Parse_InvalidConfig_NamesTheCause(string change, string reason) => Assert.Contains(
        reason, Assert.Throws<FormatException>(() => LdapConfig.Parse(Config(change).ToJsonString())).Message, StringComparison.Ordinal);

    [Fact]
    public async Task VaultCli_LogsInLooksUpAndRevokes()
    {
        var method = await CreateAsync("{}");
        using var vault = new VaultCli(acl.Server);

        var login = await vault.RunAsync(null, "login", "-method=ldap", $"-path={method}", "username=alice", $"password={Password}");
        var self = await vault.RunAsync(null, "token", "lookup");
        await vault.RunAsync(null, "token", "revoke", "-self");

        Assert.Equal((string?)login!["auth"]!["accessor"], (string?)self!["data"]!["accessor"]);
        var revoked = await acl.AsAsync((string?)login["auth"]!["client_token"], "GET", "/v1/auth/token/lookup-self");
        Assert.Equal(HttpStatusCode.Forbidden, revoked.Status);
    }

    [Fact]
    public async Task VaultSharp_LogsIn()
    {
        var method = new LDAPAuthMethodInfo(await CreateAsync("{}"), "alice", Password);
        var client = new VaultClient(new VaultClientSettings(acl.Server.Client.BaseAddress!.ToString(), method));

        var self = await client.V1.Auth.Token.LookupSelfAsync();

        Assert.Equal(method.ReturnedLoginAuthInfo.ClientToken, self.Data.Id);
    }

    private JsonObject Config(string change)
    {
        var config = directory.Config();
        var changes = new StringBuilder(change).Replace("{url}", directory.Url).Replace("{starttls}", directory.StartTlsUrl)
            .Replace("{localhost}", directory.Url.Replace("127.0.0.1", "localhost", StringComparison.Ordinal));
        foreach (var (name, value) in JsonNode.Parse(changes.ToString())!.AsObject())
        {
            config.Remove(name);
            if (value is not null)
                config[name] = value.DeepClone();
        }

        return config;
    }

    private async Task<string> CreateAsync(string change)
    {
        var name = $"ldap-{Guid.NewGuid()}";
        await acl.MustAsync("PUT", "/v1/acl/auth-method", $$"""{"Name":"{{name}}","Type":"ldap","Config":{{Config(change)}}}""");
        (string Selector, string Service)[] rules =
        [
            ("\"CN=Engineering, OU=Groups, DC=company, DC=com\" in groups", "engineering"),
            (@"groups contains ""CN=staff\\,  all,OU=Groups,DC=company,DC=com""", "staff"),
            ("`cn = OPS,ou=groups,dc=company,dc=com` in groups", "ops"),
            ("user.dn == \"CN=Zoe,OU=People,DC=company,DC=com\"", "zoe"),
            ("", "user-${user.name}"),
        ];
        foreach (var (selector, service) in rules)
        {
            var rule = new JsonObject { ["AuthMethod"] = name, ["Selector"] = selector, ["BindType"] = "service", ["BindName"] = service };
            await acl.MustAsync("PUT", "/v1/acl/binding-rule", rule.ToJsonString());
        }

        return name;
    }

    private Task<Reply> LoginAsync(string method, string user, string password) => acl.AsAsync(
        null, "POST", "/v1/acl/login",
        new JsonObject { ["AuthMethod"] = method, ["Username"] = user, ["Password"] = password }.ToJsonString());
}
