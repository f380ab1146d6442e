using System.Net;
using System.Text;
using System.Text.Json;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.Server.Tests.Features.Acl;

/// <summary>No write opens access as a side effect, or by leaving something empty. JSON is written with single quotes.</summary>
public sealed class ClosedByDefaultTests(AclServer acl) : IClassFixture<AclServer>
{
    private const string Keys = "'JSONWebKeySet':{'Local':{'Filename':'/unused'}}";
    private const string Gateway = "{'Kind':'ingress-gateway','Name':'edge','Listeners':[{'Port':80,'Services':[{'Name':'db','Edge':";
    private const string Intentions = "/v1/connect/intentions";

    [Fact]
    public async Task Allow_OverPermissions_TakesReplace()
    {
        await WriteIntentionsAsync("shop", "'Sources':[{'Name':'web','Permissions':[{'Action':'allow','HTTP':{'PathExact':'/a'}}]}]");
        var exact = $"{Intentions}/exact?source=web&destination=shop";

        Assert.Equal(HttpStatusCode.Conflict, (await SendAsync("PUT", exact, "{'Action':'allow'}")).Status);
        Assert.Equal(HttpStatusCode.Conflict, (await SendAsync("PUT", await PathByIdAsync("web", "shop"), "{'Action':'allow'}")).Status);
        Assert.Contains("Permissions", (await SendAsync("GET", exact)).Text);
        Assert.Equal(HttpStatusCode.OK, (await SendAsync("PUT", $"{exact}&replace", "{'Action':'allow'}")).Status);
    }

    [Fact]
    public async Task Move_OntoAnotherIntention_IsRefused()
    {
        await WriteIntentionsAsync("stock", "'Sources':[{'Name':'web','Action':'allow'},{'Name':'evil','Action':'deny'}]");

        var moved = await SendAsync("PUT", await PathByIdAsync("web", "stock"), "{'SourceName':'evil','Action':'allow'}");

        Assert.Equal(HttpStatusCode.Conflict, moved.Status);
    }

    [Fact]
    public async Task LastSource_OfAnEntryWithAJwt_CannotBeDeletedOrMoved()
    {
        await SendAsync("PUT", "/v1/config", "{'Kind':'jwt-provider','Name':'idp','Audiences':['*']," + Keys + "}");
        await WriteIntentionsAsync(
            "bank", "'JWT':{'Providers':[{'Name':'idp'}]},'Sources':[{'Name':'a','Action':'allow'},{'Name':'b','Action':'allow'}]");

        var deletions = await Task.WhenAll(DeleteAsync("a"), DeleteAsync("b"));

        Assert.Equal([HttpStatusCode.OK, HttpStatusCode.Conflict], deletions.Select(reply => reply.Status).Order());
        var last = await PathByIdAsync(deletions[0].Status == HttpStatusCode.OK ? "b" : "a", "bank");
        Assert.Contains("config delete", (await SendAsync("DELETE", last)).Text);
        Assert.Equal(HttpStatusCode.Conflict, (await SendAsync("PUT", last, "{'DestinationName':'other','Action':'allow'}")).Status);
        Assert.Contains("idp", (await SendAsync("GET", "/v1/config/service-intentions/bank")).Text);

        Task<Reply> DeleteAsync(string source) => SendAsync("DELETE", $"{Intentions}/exact?source={source}&destination=bank");
    }

    [Fact]
    public async Task JwtOfAWildcardEntry_DeniesWholeConnections_AndOnlyReplaceFreesASourceFromIt()
    {
        await SendAsync("PUT", "/v1/config", "{'Kind':'jwt-provider','Name':'idp','Audiences':['*']," + Keys + "}");
        await SendAsync("PUT", "/v1/config", "{'Kind':'proxy-defaults','Name':'global','Config':{'protocol':'http'}}");
        await SendAsync(
            "PUT", "/v1/config?ns=prod",
            "{'Kind':'service-intentions','Name':'*','JWT':{'Providers':[{'Name':'idp'}]},'Sources':[{'Name':'*','Action':'allow'}]}");
        const string Pair = "source=prod/web&destination=prod/api";

        Assert.Equal("""{"Allowed":false}""", (await SendAsync("GET", $"{Intentions}/check?{Pair}")).Text);
        Assert.Equal(HttpStatusCode.Conflict, (await SendAsync("PUT", $"{Intentions}/exact?{Pair}", "{'Action':'allow'}")).Status);
        Assert.Equal(HttpStatusCode.OK, (await SendAsync("PUT", $"{Intentions}/exact?{Pair}", "{'Action':'deny'}")).Status);
        var overDeny = await SendAsync("PUT", $"{Intentions}/exact?{Pair}", "{'Action':'allow'}");
        Assert.Equal(HttpStatusCode.Conflict, overDeny.Status);
        Assert.Matches("JWT.*Delete the deny", overDeny.Text);
        var replaced = await SendAsync("PUT", $"{Intentions}/exact?{Pair}&replace", "{'Action':'allow'}");
        Assert.Contains("JWT", replaced.Headers["X-Konsul-Warning"]);
        Assert.Equal("""{"Allowed":true}""", (await SendAsync("GET", $"{Intentions}/check?{Pair}")).Text);
    }

    [Theory]
    [InlineData("/v1/config", Gateway + "{'AllowedSources':[],'Compress':true}}]}]}", "0.0.0.0/0")]
    [InlineData("/v1/config", Gateway + "{'AllowedSources':null,'Compress':true}}]}]}", "0.0.0.0/0")]
    [InlineData("/v1/config", Gateway + "null}]}]}", "Edge is empty")]
    [InlineData("/v1/config", Gateway + "{}}]}]}", "Edge is empty")]
    [InlineData("/v1/config", "{'Kind':'jwt-provider','Name':'open'," + Keys + "}", "Audiences is required")]
    [InlineData("/v1/config", "{'Kind':'jwt-provider','Name':'open','Audiences':['*','a']," + Keys + "}", "Audiences")]
    [InlineData(
        Intentions + "/exact?source=a&destination=marked", "{'Permissions':[{'Action':'allow','HTTP':{'PathExact':'/','Methods':[]}}]}",
        "Methods")]
    [InlineData(
        Intentions + "/exact?source=a&destination=marked", "{'Permissions':[{'Action':'allow','HTTP':{'PathExact':'/','Methods':null}}]}",
        "Methods")]
    [InlineData("/v1/acl/policy", "{'Name':'blank','Rules':''}", "no rules")]
    [InlineData("/v1/acl/policy", "{'Name':'blank','Rules':'# Cut off here'}", "no rules")]
    [InlineData("/v1/acl/policy", "{'Name':'blank'}", "no rules")]
    public async Task Write_WithSomethingEmpty_IsRefused(string path, string body, string cause)
    {
        var reply = await SendAsync("PUT", path, body);

        Assert.Equal(HttpStatusCode.BadRequest, reply.Status);
        Assert.Contains(cause, reply.Text);
    }

    [Fact]
    public async Task Policy_WithCarriageReturnsAndComments_KeepsItsRules()
    {
        var token = await acl.TokenAsync("# App\rkey_prefix \"\" { policy = \"read\" }\r// But\rkey \"no\" { policy = \"deny\" }\r");

        Assert.Equal(HttpStatusCode.OK, (await acl.AsAsync(token, "GET", "/v1/kv/marked")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await acl.AsAsync(token, "GET", "/v1/kv/no")).Status);
    }

    [Fact]
    public async Task Check_NamesWhatAnEarlierReleaseStored_AsErrors()
    {
        var provider = ConfigEntryReader.Read(JsonSerializer.SerializeToUtf8Bytes(
            new { Kind = "jwt-provider", Name = "stored", JSONWebKeySet = new { Local = new { Filename = "/unused" } } }));
        await StoreAsync(new SetConfigEntry { Entry = provider });
        foreach (var (name, rules) in new[] { ("blanked", ""), ("cut", "acl = \"read\" # A\rmesh = \"deny\""), ("none", "{}") })
        {
            var policy = new AclPolicy { Id = Guid.NewGuid().ToString(), Name = name, Rules = rules };
            await StoreAsync(new SetAcl<AclPolicy> { Record = policy, IsNew = true });
        }

        var checks = (await acl.MustAsync("GET", "/v1/mesh/check")).Json.GetProperty("Checks").EnumerateArray();

        var errors = checks.SelectMany(check => check.GetProperty("Findings").EnumerateArray())
            .Where(finding => finding.Text("Status") == "error").Select(finding => finding.Text("Subject")).ToList();
        Assert.Superset(new HashSet<string> { "jwt-provider/stored", "blanked", "cut" }, errors.ToHashSet());
        Assert.DoesNotContain("none", errors);
    }

    [Theory]
    [InlineData("single", "/v1/mesh/rollback/jwt-provider/single")]
    [InlineData("released", "/v1/mesh/release/rollback?name=released")]
    public async Task Rollback_ToWhatAWriteWouldRefuse_WorksAndWarns(string name, string path)
    {
        var open = $"{{'Kind':'jwt-provider','Name':'{name}',{Keys}}}";
        await StoreAsync(new SetConfigEntry { Entry = ConfigEntryReader.Read(Encoding.UTF8.GetBytes(open.Replace('\'', '"'))) });
        await SendAsync("PUT", $"/v1/config?revision-name={name}", open.Insert(1, "'Audiences':['api'],"));

        var reply = await SendAsync("POST", path);

        Assert.Equal(HttpStatusCode.OK, reply.Status);
        Assert.Contains($"{name}: a write would refuse this revision: Audiences is required", reply.Headers["X-Konsul-Warning"]);
    }

    private async Task StoreAsync(Command command) =>
        await acl.Server.Server.Log.ProposeAsync(CommandCodec.Encode(command), TestContext.Current.CancellationToken);

    private Task<Reply> SendAsync(string method, string path, string? body = null) =>
        acl.AsAsync(AclServer.Root, method, path, body?.Replace('\'', '"'));

    private async Task<string> PathByIdAsync(string source, string destination) =>
        $"{Intentions}/{(await SendAsync("GET", $"{Intentions}/exact?source={source}&destination={destination}")).Json.Text("ID")}";

    private async Task WriteIntentionsAsync(string name, string members)
    {
        await SendAsync("PUT", "/v1/config", $"{{'Kind':'service-defaults','Name':'{name}','Protocol':'http'}}");
        Assert.Equal("true", (await SendAsync("PUT", "/v1/config", $"{{'Kind':'service-intentions','Name':'{name}',{members}}}")).Text);
    }
}
