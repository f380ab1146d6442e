using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Cli.Tests;

public sealed class LdapVerbTests : IAsyncLifetime
{
    private const string Rule = """
        {"ID":"b1","AuthMethod":"corp","Selector":"\"CN=Staff\\\\, All,DC=com\" in groups","BindType":"role","BindName":"developer"}
        """;

    private readonly FakeServer _server = new();

    public async ValueTask InitializeAsync()
    {
        await _server.InitializeAsync();
        _server.On("GET /v1/acl/auth-methods", """[{"Name":"corp","Type":"ldap"},{"Name":"sso","Type":"jwt"}]""")
            .On("GET /v1/acl/role/name/developer", """{"Name":"developer"}""")
            .On("GET /v1/acl/binding-rules", $$"""[{{Rule}},{"ID":"b2","AuthMethod":"corp","BindType":"role","BindName":"all"}]""")
            .On("PUT /v1/acl/binding-rule", Rule).On("DELETE /v1/acl/binding-rule/b1", "true").On("POST /v1/acl/login", "{}");
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task MapGroup_NewGroup_CreatesARuleWithTheDnQuoted()
    {
        await RunAsync("rbac", "map-group", "--group", "CN=\\\"A\\\" or B,DC=com", "--role", "developer");

        var rule = JsonNode.Parse(_server.LastBody)!;
        Assert.Equal("""
            "CN=\\\"A\\\" or B,DC=com" in groups
            """, $"{rule["Selector"]}");
        Assert.Equal("corp role developer", $"{rule["AuthMethod"]} {rule["BindType"]} {rule["BindName"]}");
    }

    [Theory]
    [InlineData("map-group", "GET /v1/acl/binding-rules")]
    [InlineData("unmap-group", "DELETE /v1/acl/binding-rule/b1")]
    public async Task MappedGroup_InAnotherSpelling_IsFound(string verb, string lastRequest)
    {
        var run = await RunAsync("rbac", verb, "--group", @"cn=staff\2C all, dc=COM", "--role", "developer");

        Assert.Equal((0, lastRequest), (run.Code, _server.Requests[^1]));
    }

    [Theory]
    [InlineData("map-group", "Engineering", "corp", "must be a distinguished name")]
    [InlineData("map-group", "cn=a", "sso", "LDAP auth method \"sso\" not found")]
    [InlineData("unmap-group", "cn=a", "corp", "is not mapped")]
    public async Task Group_InvalidArguments_NameTheCause(string verb, string group, string method, string cause) => Assert.Contains(
        cause, (await RunAsync("rbac", verb, "--group", group, "--role", "developer", "--method", method)).Error, StringComparison.Ordinal);

    [Fact]
    public async Task ListGroups_ShowsOnlyGroupMappings()
    {
        var mapping = Assert.Single(JsonNode.Parse((await RunAsync("rbac", "list-groups", "-o", "json")).Out)!.AsArray())!;

        Assert.Equal(@"CN=Staff\, All,DC=com developer", $"{mapping["Group"]} {mapping["Role"]}");
    }

    [Theory]
    [InlineData(" pä ss ", false)]
    [InlineData(" pä ss \n", true)]
    [InlineData("\uFEFF pä ss \r\n", false)]
    public async Task Login_PasswordFromAFileOrStdin_KeepsItsSpaces(string content, bool stdin)
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.File("password"), content);

        await CliRun.OfAsync(
            ["acl", "login", "--username", "alice", "--password-file", stdin ? "-" : folder.File("password"), "--address", _server.Address],
            input: stdin ? content : "");

        var body = JsonNode.Parse(_server.LastBody)!;
        Assert.Equal("ldap|alice| pä ss ", $"{body["AuthMethod"]}|{body["Username"]}|{body["Password"]}");
    }

    [Fact]
    public async Task Login_EmptyPassword_IsNotSent()
    {
        var run = await RunAsync("acl", "login", "--username", "alice", "--password-file", "-");

        Assert.Equal(("konsulctl: the password is empty\n", 0), (run.Error, _server.Requests.Count));
    }

    private Task<CliRun> RunAsync(params string[] arguments) => CliRun.OfAsync([.. arguments, "--address", _server.Address]);
}
