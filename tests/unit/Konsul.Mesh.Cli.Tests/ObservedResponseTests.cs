using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Cli.Tests;

/// <summary>The commands that observe the mesh, given the responses that the server's tests recorded.</summary>
public sealed class ObservedResponseTests : IAsyncLifetime
{
    private static readonly string Recordings =
        Path.Combine(Programs.Root, "tests", "integration", "Konsul.Mesh.Server.Tests", "Features", "Contracts", "Observed");

    private readonly FakeServer _server = new();

    /// <summary>A command, its request, the recorded response, and a pattern for a line of the wide table.</summary>
    public static TheoryData<string, string, string, string> Commands => new()
    {
        { "check", "GET /v1/mesh/check", "check", "web => gone: gone is not registered in dc1" },
        {
            "explain web gone", "GET /v1/mesh/explain?source=web&destination=gone&method=&path=", "explain-failure",
            "error +upstream +The upstream gone"
        },
        { "proxy status", "GET /v1/mesh/proxies", "proxies", @"api +n1 +NACKED +2030-01-01T00:00:07\.25Z .*listener=0/1 +port in use" },
        { "stat", "GET /v1/mesh/traffic/services", "services", @"api +1/1 +1/1 +80\.00% +2\.2 +0\.8ms .* UF=1,UT=1" },
        { "edges", "GET /v1/mesh/traffic/edges", "edges", @"web +dc1 +api +dc1 +v2 +http +yes +25\.00%" },
        {
            "stat api --by route", "GET /v1/mesh/traffic/breakdown?service=api&by=route", "breakdown",
            @"GET /items \(at web\) +0\.00% +0\.2 +- +- +- +0 +- +1 "
        },
        {
            "intention rehearse --default-policy deny", "POST /v1/mesh/intentions/rehearse?ns=default", "rehearse",
            "deny +web +db +tcp +3 +2030-01-01T00:00:02Z +2030-01-01T00:00:07Z +allow +deny +default policy"
        },
    };

    public ValueTask InitializeAsync() => _server.InitializeAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [MemberData(nameof(Commands))]
    public async Task Run_ResponseWithANewerField_PrintsTheTableAndKeepsTheFieldInJson(
        string command, string request, string recording, string line)
    {
        var response = JsonNode.Parse(File.ReadAllText(Path.Combine(Recordings, $"{recording}.json")))!;
        var firstObject = response is JsonArray list ? list[0]! : response;
        firstObject["Newer"] = 1;
        _server.On(request, response.ToJsonString());

        var table = await CliRun.OfAsync([.. command.Split(' '), "-o", "wide", "--address", _server.Address]);
        var json = await CliRun.OfAsync([.. command.Split(' '), "-o", "json", "--address", _server.Address]);

        Assert.Matches(line, table.Out);
        Assert.True(JsonNode.DeepEquals(response, JsonNode.Parse(json.Out)), json.Out);
    }
}
