using System.Text;
using System.Text.RegularExpressions;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

/// <summary>The exact responses of the routes that change config entries. Their released fields must stay as they are.</summary>
public sealed partial class ChangeContractTests : GuardedServer
{
    private const string Web = "{'Name':'web','Action':'allow'}";

    private readonly StringBuilder _transcript = new();

    [Fact]
    public async Task Rollouts_MatchTheGoldenFile()
    {
        var apiReader = await Acl.TokenAsync("service \"api\" { policy = \"read\" }");
        await WriteAsync(Intentions(Web + ",{'Name':'batch','Action':'allow'}"));
        await PassAsync(20, Calls(), Calls("batch"), Orders(errors: 0));
        var entries = $"'Entries':[{Router},{Intentions(Web)}]";
        await RecordAsync("POST /v1/mesh/rollouts?dry-run", $"{{{entries},'Duration':'12.5s'}}");
        await RecordAsync("POST /v1/mesh/rollouts", $"{{'Entries':[{Intentions(Web + ",{'Name':'batch','Action':'allow'}")}]}}");
        await StartAsync($"{entries},'RevisionName':'<caf\u00e9> & co'");
        await PassAsync(5, Calls(), Orders(errors: 20));
        await RecordAsync($"GET /v1/mesh/rollout/{Current.Id}");
        await RecordAsync($"GET /v1/mesh/rollout/{Current.Id}", token: apiReader);
        await RecordAsync("GET /v1/mesh/history/service-router/api");

        await PassAsync(10, new EdgeReport(Calls()) { Subset = "v1" });
        await StartAsync("'Duration':'20s','Canary':{'Service':'api','Canary':'v2','Steps':[10,50]}");
        await PassAsync(5, new(Calls()) { Subset = "v1" }, new(Calls(count: 50)) { Subset = "v2" });
        await RecordAsync($"GET /v1/mesh/rollout/{Current.Id}");
        await RecordAsync($"POST /v1/mesh/rollout/{Current.Id}?action=abort");

        await GuardAsync("{'Kind':'mesh'}");
        await PassAsync(5, Calls(errors: 250));
        await RecordAsync("GET /v1/mesh/rollouts", token: await Acl.TokenAsync("key \"a\" { policy = \"read\" }"));

        AssertGolden("rollouts.txt");
    }

    [Fact]
    public async Task History_MatchesTheGoldenFile()
    {
        const string Splitter = "{'Kind':'service-splitter','Name':'api','Meta':{'note':'<caf\u00e9>'},"
            + "'Splits':[{'Weight':33.33,'ServiceSubset':'v1'},{'Weight':66.67,'ServiceSubset':'v2'}]}";
        var apiReader = await Acl.TokenAsync("service \"api\" { policy = \"read\" }");
        var release = $"{{'Entries':[{Splitter},{Intentions(Web)},{{'Kind':'mesh'}}],'Delete':['service-defaults/db']}}";
        await WriteAsync("{'Kind':'service-defaults','Name':'db','Protocol':'tcp'}");
        await RecordAsync("POST /v1/mesh/apply?revision-name=r1", release);
        await RecordAsync("POST /v1/mesh/apply?dry-run", $"{{'Entries':[{Intentions("{'Name':'web','Action':'deny'}")}]}}");
        await RecordAsync("GET /v1/mesh/history/service-defaults/db");
        await RecordAsync("GET /v1/mesh/history/service-splitter/api?pretty", token: apiReader);
        await RecordAsync("GET /v1/mesh/changes?limit=4");
        await RecordAsync("GET /v1/mesh/changes?service=api&limit=2", token: apiReader);
        await RecordAsync("POST /v1/mesh/rollback/service-defaults/db");
        await WriteAsync("{'Kind':'service-defaults','Name':'db','Protocol':'grpc'}");
        await RecordAsync("POST /v1/mesh/release/rollback?name=r1&force");

        AssertGolden("history.txt");
    }

    private static EdgeReport Orders(ulong errors) => new(Calls(count: 20, errors: errors))
    {
        Inbound = true,
        Breakdown = { new BreakdownRow { Dimension = Dimension.Route, Key = "POST /orders", Counts = new() { Requests = 20, Errors = errors } } },
    };

    [GeneratedRegex("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")]
    private static partial Regex Uuid();

    /// <summary>The server's own writes shift the log's indexes.</summary>
    [GeneratedRegex("(?<=Index\": ?)[0-9]+")]
    private static partial Regex LogIndex();

    private async Task RecordAsync(string request, string? body = null, string token = AclServer.Root)
    {
        var response = await SendAsync(request, body, token);
        Assert.StartsWith("200 ", response);
        _transcript.Append(request).Append('\n').Append(response[4..]).Append("\n\n");
    }

    private void AssertGolden(string name)
    {
        var path = Path.Combine(Programs.Root, "tests/integration/Konsul.Mesh.Server.Tests/Features/Rollouts/Golden", name);
        var actual = LogIndex().Replace(Uuid().Replace(_transcript.ToString(), "UUID"), "1");
        Assert.Equal(GoldenFile.Expected(path, actual), actual);
    }
}
