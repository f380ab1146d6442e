using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Cli.Tests;

public sealed class RehearsalVerbTests : IAsyncLifetime
{
    private const string Rehearse = "POST /v1/mesh/intentions/rehearse?ns=default";
    private const string Gap = """{"Kind":"not-reporting","Subject":"api","Message":"api sends no reports."}""";

    private const string Entries = """
        [{"Kind":"service-intentions","Name":"api","Sources":[{"Name":"no","Action":"allow"},{"Name":"*","Action":"deny"}]},
         {"Kind":"service-intentions","Name":"db","Namespace":"prod","Sources":[{"Name":"007","Namespace":"default","Action":"allow"}]}]
        """;

    private readonly FakeServer _server = new();

    public ValueTask InitializeAsync() => _server.InitializeAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("allow", "", "--quiet", 0)]
    [InlineData("may-allow", "", "--quiet", 0)]
    [InlineData("deny", "", "--allow-gaps", 1)]
    [InlineData("may-deny", "", "--allow-gaps", 1)]
    [InlineData("allow", Gap, "--quiet", 1)]
    [InlineData("allow", Gap, "--allow-gaps", 0)]
    public async Task Rehearse_AnyFormat_ExitsWith1IfACallMayBeDenied(string effect, string gap, string flag, int code)
    {
        _server.On(Rehearse, Result(effect, gap));

        foreach (var format in (string[])["table", "wide", "json", "yaml", "name"])
        {
            Assert.Equal(code, (await RunAsync("rehearse", "--default-policy", "deny", flag, "-o", format)).Code);
        }
    }

    [Fact]
    public async Task Rehearse_Denial_PrintsTheCallTheWindowAndItsGaps()
    {
        _server.On($"{Rehearse}&window=1h", Result("deny", Gap));

        var run = await RunAsync("rehearse", "--delete", "api", "--window", "1h", "-n", "prod");

        Assert.Equal("""{"Entries":[],"Delete":["prod/api"],"DefaultPolicy":null}""", _server.LastBody);
        Assert.Equal(
            """
            EFFECT  SOURCE  DESTINATION  CALL           COUNT  LAST SEEN             REASON
            deny    web     api          GET /a\u001b*  7      2030-01-01T00:59:00Z  default policy
            Window: 2030-01-01T00:00:00Z to 2030-01-01T01:00:00Z (1h0m0s)
            Gap: api sends no reports.
            Of 9 calls, 7 would be denied and 0 newly allowed.

            """,
            run.Out + run.Error);
    }

    [Theory]
    [InlineData("table")]
    [InlineData("json")]
    [InlineData("yaml")]
    public async Task Suggest_Output_IsAcceptedByRehearseAsItIs(string format)
    {
        _server.On(Rehearse, Result("allow", "")).On(
            "GET /v1/mesh/intentions/suggest?ns=%2A&l7",
            $$"""{{{Window("")}},"Entries":{{Entries}},"Skipped":[{"Source":"bot","Destination":"api","Reason":"denied"}]}""");

        var suggest = await RunAsync("suggest", "--l7", "-o", format);
        var rehearse = await CliRun.OfAsync(["intention", "rehearse", "-f", "-", "--address", _server.Address], input: suggest.Out);

        Assert.Equal((0, 0), (suggest.Code, rehearse.Code));
        Assert.Contains("Skipped bot => api: denied.", suggest.Error, StringComparison.Ordinal);
        var sent = JsonNode.Parse(_server.LastBody.Replace(",\"Type\":\"consul\"", "", StringComparison.Ordinal))!["Entries"];
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(Entries), sent), _server.LastBody);
    }

    [Fact]
    public async Task Rehearse_SeveralFiles_SendsEveryKindAndRefusesDuplicates()
    {
        using var folder = new TemporaryFolder();
        File.WriteAllText(folder.File("a.hcl"), "Kind = \"service-defaults\"\nName = \"api\"\nProtocol = \"http\"");
        File.WriteAllText(folder.File("b.json"), Entries);
        _server.On(Rehearse, Result("allow", ""));

        var both = await RunAsync("rehearse", "-f", folder.File("a.hcl"), "-f", folder.File("b.json"));
        var twice = await RunAsync("rehearse", "-f", folder.Path, "-f", folder.File("b.json"));

        Assert.Equal((0, CliExit.BadFile), (both.Code, twice.Code));
        Assert.Equal(3, JsonNode.Parse(_server.LastBody)!["Entries"]!.AsArray().Count);
    }

    [Theory]
    [InlineData("rehearse", CliExit.Usage, "nothing to rehearse")]
    [InlineData("rehearse --default-policy strict", CliExit.Usage, "must be allow or deny")]
    [InlineData("rehearse --delete api --window soon", CliExit.Usage, "--window must be")]
    [InlineData("rehearse -f - --default-policy deny", CliExit.BadFile, "no config entries")]
    [InlineData("suggest", CliExit.Failed, "upgrade")]
    public async Task Run_BadInputOrOldServer_FailsWithTheCause(string arguments, int code, string cause)
    {
        var run = await RunAsync(arguments.Split(' '));

        Assert.Equal((code, ""), (run.Code, run.Out));
        Assert.Contains(cause, run.Error, StringComparison.Ordinal);
    }

    private static string Window(string gap) => $$"""
        "Window":{"From":"2030-01-01T00:00:00Z","To":"2030-01-01T01:00:00Z","Seconds":3600,"Gaps":[{{gap}}]}
        """;

    private static string Result(string effect, string gap) => $$"""
        {{{Window(gap)}},"Observed":9,"Unchanged":2,"Notes":[],"Changes":[{"Source":"web","Destination":"api","Protocol":"http",
         "Method":"GET","Path":"/a\u001b","PathIsPrefix":true,"Count":7,"LastSeen":"2030-01-01T00:59:00.25Z","Effect":"{{effect}}",
         "Reason":"default policy"}]}
        """;

    private Task<CliRun> RunAsync(params string[] arguments) => CliRun.OfAsync(["intention", .. arguments, "--address", _server.Address]);
}
