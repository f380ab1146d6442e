using System.Net;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.Wire.V1;
using static Konsul.Mesh.Server.Tests.Features.Rehearsal.TestPolicy;

namespace Konsul.Mesh.Server.Tests.Features.Rehearsal;

/// <summary>The server's default policy is allow. web calls api and db.</summary>
public sealed class RehearsalEndpointTests : IClassFixture<AclServer>
{
    private const string Path = "/v1/mesh/intentions/rehearse";
    private const string Defaults = "{'Kind':'service-defaults','Name':'api','Protocol':'http'}";
    private static readonly string DenySecret =
        Intentions("api", "{'Name':'web','Permissions':[{'Action':'deny','HTTP':{'PathPrefix':'/s'}}]}");
    private readonly AclServer _acl;

    public RehearsalEndpointTests(AclServer acl)
    {
        _acl = acl;
        Report("api", Protocol.Http, new CallReport { Method = "GET", Path = "/secret", Allowed = 3 });
        Report("db", Protocol.Tcp);
    }

    [Theory]
    [InlineData("{'Kind':'service-intentions','Name':'db','Sources':[{'Name':'web','Permissions':"
        + "[{'Action':'deny','HTTP':{'PathPrefix':'/'}}]}]}")]
    [InlineData("{'Kind':'service-intentions','Name':'db','Sources':[{'Name':'web','Action':'maybe'}]}")]
    [InlineData("{'Kind':'service-intentions','Name':'db','Sources':[{'Name':'web','Action':'allow'}],"
        + "'JWT':{'Providers':[{'Name':'none'}]}}")]
    [InlineData("{'Kind':'service-intentions','Name':'db','Source':[]}")]
    public async Task Rehearse_InvalidEntry_FailsAsTheWriteDoes(string entry)
    {
        var write = await _acl.AsAsync(AclServer.Root, "PUT", "/v1/config", entry.Replace('\'', '"'));

        var rehearsal = await RehearseAsync($"{{'Entries':[{entry}]}}");

        Assert.Equal((HttpStatusCode.BadRequest, HttpStatusCode.BadRequest, write.Text), (write.Status, rehearsal.Status, rehearsal.Text));
    }

    [Theory]
    [InlineData("", "EOF")]
    [InlineData("{'Entries':[1]}", "\"Entries[0]\" must be an object")]
    [InlineData("{'Entries':[{'Kind':", "invalid JSON")]
    [InlineData("{'Sources':[]}", "unknown field \"Sources\"")]
    [InlineData("{'Delete':['a b']}", "Invalid destination \"a b\"")]
    [InlineData("{'DefaultPolicy':'strict'}", "must be allow or deny")]
    public async Task Rehearse_MalformedBody_NamesTheCause(string body, string cause)
    {
        var reply = await RehearseAsync(body);

        Assert.Equal(HttpStatusCode.BadRequest, reply.Status);
        Assert.Contains(cause, reply.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Rehearse_CostlyPatternsInManyEntries_ShareOneBudget()
    {
        var pattern = string.Concat(Enumerable.Repeat("a{999}", 18));
        var source = "{'Name':'web','Permissions':[{'Action':'deny','HTTP':{'PathRegex':'" + pattern + "'}}]}";

        var reply = await RehearseAsync(
            $"{{'Entries':[{string.Join(',', Enumerable.Range(0, 6).Select(i => Intentions($"s{i}", source)))}]}}");

        Assert.Contains("regular expressions of one request", reply.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Rehearse_L7RuleWithItsProtocol_ListsTheCallAndWritesNothing()
    {
        var result = (await RehearseAsync($"{{'Entries':[{DenySecret},{Defaults}]}}")).Json;

        var change = Assert.Single(result.GetProperty("Changes").EnumerateArray());
        Assert.Equal(
            ["web", "api", "http", "GET", "/secret", "3", "allow", "deny"],
            "Source Destination Protocol Method Path Count Before After".Split(' ').Select(f => change.GetProperty(f).ToString()));
        Assert.Equal([6, 3, 1], "Observed Unchanged Denied".Split(' ').Select(f => result.GetProperty(f).GetInt32()));
        Assert.Contains("config apply", result.GetProperty("Notes")[0].GetString(), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NotFound, (await _acl.AsAsync(AclServer.Root, "GET", "/v1/config/service-intentions/api")).Status);
    }

    [Fact]
    public async Task Rehearse_ReadOnlyToken_LearnsNoPathsAndIsToldWhatIsLeftOut()
    {
        var token = await _acl.TokenAsync("""service "api" { policy = "read" }""");

        var l7 = await RehearseAsync($"{{'Entries':[{Defaults},{DenySecret}]}}", token);
        var all = await RehearseAsync("{'DefaultPolicy':'deny'}", token);
        var suggestion = await _acl.AsAsync(token, "GET", "/v1/mesh/intentions/suggest?l7");

        Assert.Equal("undetermined", l7.Json.GetProperty("Changes")[0].GetProperty("After").GetString());
        Assert.Equal("api", Assert.Single(all.Json.GetProperty("Changes").EnumerateArray()).GetProperty("Destination").GetString());
        Assert.All([all, suggestion], reply => Assert.Contains("forbidden:", Gaps(reply)));
        Assert.All([l7, all, suggestion], reply => Assert.DoesNotMatch("/secret|\"db\"", reply.Text));
        Assert.Equal("true", all.Headers["X-Consul-Results-Filtered-By-ACLs"]);
        Assert.Equal(HttpStatusCode.Forbidden, (await RehearseAsync("{'Delete':['db']}", token)).Status);
    }

    [Theory]
    [InlineData("{'Kind':'service-intentions','Name':'apii','Sources':[{'Name':'*','Action':'deny'}]}", "no-calls:apii")]
    [InlineData("{'Kind':'service-intentions','Name':'new','Sources':[{'Name':'web','Action':'allow'}]}", "")]
    [InlineData("{'Kind':'service-resolver','Name':'api','Redirect':{'Service':'db'}}", "not-rehearsed:api")]
    public async Task Rehearse_ChangeThatTrafficCannotJudge_IsAGap(string entry, string gap) =>
        Assert.Equal(gap, string.Concat(Gaps(await RehearseAsync($"{{'Entries':[{entry}]}}"))));

    private static IEnumerable<string> Gaps(Reply reply) =>
        reply.Json.GetProperty("Window").GetProperty("Gaps").EnumerateArray()
            .Select(g => $"{g.GetProperty("Kind")}:{g.GetProperty("Subject")}")
            .Where(gap => gap != "before-start:");

    private Task<Reply> RehearseAsync(string body, string token = AclServer.Root) =>
        _acl.AsAsync(token, "POST", Path, body.Replace('\'', '"'));

    /// <summary>The store ignores the repeats that each test makes.</summary>
    private void Report(string service, Protocol protocol, params CallReport[] calls)
    {
        var edge = new EdgeReport { Inbound = true, Source = "web", Destination = service, Protocol = protocol, Calls = { calls } };
        (edge.Requests, edge.Connections) = protocol == Protocol.Tcp ? (0UL, 3UL) : (3UL, 0UL);
        var interval = new TrafficInterval { Run = 1, Sequence = 1, DurationMs = 1, Last = true, Edges = { edge } };
        _acl.Server.Server.Traffic.Record("node-1", $"{service}-sidecar-proxy", service, new ProxyReport { Intervals = { interval } });
    }
}
