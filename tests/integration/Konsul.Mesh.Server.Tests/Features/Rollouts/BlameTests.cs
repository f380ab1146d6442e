using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

/// <summary>Which change <c>explain</c> names when calls start to fail right after it.</summary>
public sealed class BlameTests : GuardedServer
{
    private const string Defaults = "{'Kind':'service-defaults','Name':'api','MaxInboundConnections':500}";
    private const string Limit = "{'Kind':'rate-limit','Name':'api','Limits':[{'Name':'all','Limit':9,'Window':'1s'}]}";
    private const string Provider =
        "{'Kind':'jwt-provider','Name':'idp','Audiences':['*'],'JSONWebKeySet':{'Local':{'Filename':'/unused/jwks'}}}";
    private const string Exports =
        "{'Kind':'exported-services','Name':'default','Services':[{'Name':'api','Consumers':[{'Peer':'west'}]}]}";

    private const string RouteToDb =
        "{'Kind':'service-router','Name':'api','Routes':[{'Match':{'HTTP':{'PathPrefix':'/db'}},'Destination':{'Service':'db'}}]}";

    private const string AllowsCron =
        "{'Kind':'service-intentions','Name':'api','Sources':[{'Name':'web','Action':'allow'},{'Name':'cron','Action':'allow'}]}";

    private const string DropsWeb = "{'Kind':'service-intentions','Name':'api','Sources':[{'Name':'cron','Action':'allow'}]}";

    [Fact]
    public async Task Explain_IntentionHasAlwaysBeenMissing_NamesNoChange()
    {
        foreach (var entry in new[] { Defaults, Limit, Provider, Exports, Router, RouteToDb, AllowsCron, "{'Kind':'mesh'}" })
            await WriteAsync(entry);

        await PassAsync(20, Calls(from: "job", denied: 250));

        Assert.Empty(await BlamedAsync("job"));
    }

    [Theory]
    [InlineData(DropsWeb, "denied", "api", true)]
    [InlineData(DropsWeb, "500", "api", false)]
    [InlineData(AllowsCron, "denied", "api", false)]
    [InlineData(Defaults, "denied", "api", false)]
    [InlineData(Defaults, "RL", "api", false)]
    [InlineData(Defaults, "UO", "api", true)]
    [InlineData(Defaults, "500", "api", false)]
    [InlineData(Router, "500", "api", true)]
    [InlineData(Limit, "RL", "api", true)]
    [InlineData(Limit, "500", "api", false)]
    [InlineData(Exports, "500", "api", false)]
    [InlineData(RouteToDb, "denied", "db", true)]
    [InlineData(RouteToDb, "denied", "api", false)]
    public async Task Explain_CallsFailAfterAChange_NamesItOnlyIfItCanCauseThat(string entry, string failure, string at, bool isNamed)
    {
        await PassAsync(20, Calls());
        await WriteAsync(entry);

        await PassAsync(10, failure switch
        {
            "denied" => Calls(to: at, denied: 250),
            "RL" => new EdgeReport(Calls(to: at)) { ClientErrors = 250, Flags = { ["RL"] = 250 } },
            "UO" => new EdgeReport(Calls(to: at, errors: 250)) { Flags = { ["UO"] = 250 } },
            _ => Calls(to: at, errors: 250),
        });

        string[] expected = isNamed ? [$"Failed or rejected calls rose from 0% to 100% after {entry.Split('\'')[3]}/api"] : [];
        Assert.Equal(expected, await BlamedAsync("web"));
    }

    [Theory]
    [InlineData("{'Kind':'service-defaults','Name':'api','Meta':{'team':'a'}}", "", false)]
    [InlineData("{'Kind':'service-defaults','Name':'web','UpstreamConfig':{'Overrides':[{'Name':'db','ConnectTimeoutMs':9}]}}", "", false)]
    [InlineData("{'Kind':'service-defaults','Name':'web','UpstreamConfig':{'Overrides':[{'Name':'api','ConnectTimeoutMs':9}]}}", "", true)]
    [InlineData(Defaults, "", true)]
    [InlineData(RouteToDb, "/orders", false)]
    [InlineData(RouteToDb, "/db/1", true)]
    public async Task Explain_CallsFailAfterAChange_NamesItOnlyIfItReachesTheirProxies(string entry, string path, bool isNamed)
    {
        const string Upstreams = "{'DestinationName':'api','LocalBindPort':9001},{'DestinationName':'db','LocalBindPort':9002}";
        await SendAsync("PUT /v1/agent/service/register", "{'Name':'api','Port':80,'Connect':{'SidecarService':{}}}");
        var sidecar = $"{{'SidecarService':{{'Proxy':{{'Upstreams':[{Upstreams}]}}}}}}";
        await SendAsync("PUT /v1/agent/service/register", $"{{'Name':'web','Port':81,'Connect':{sidecar}}}");
        await PassAsync(20, Calls());
        await WriteAsync(entry);

        await PassAsync(10, new EdgeReport(Calls(errors: 250)) { Flags = { ["UF"] = 250 } });

        Assert.Equal(isNamed, (await BlamedAsync("web", path)).Any());
    }

    private async Task<IEnumerable<string>> BlamedAsync(string source, string path = "")
    {
        var steps = (await MustAsync($"GET /v1/mesh/explain?source={source}&destination=api&path={path}")).GetProperty("Steps");
        return steps.EnumerateArray().Last().GetProperty("Details").EnumerateArray().Select(d => d.GetString()!.Split(" was changed")[0]);
    }
}
