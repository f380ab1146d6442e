using System.Text.Json;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Server.Tests.Features.Traffic;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

/// <summary>
/// Changes to what a peer uses. web at the peer west calls api, and so does the local web. Only the subset v1 has a sidecar.
/// </summary>
public sealed class PeerGuardTests : GuardedServer
{
    private const string Unexported = "the service would no longer be exported to that peer";
    private const string Resolver = "'Kind':'service-resolver','Name':'api'";
    private const string Subsets = "'Subsets':{'v1':{'Filter':'v1 in Service.Tags'},'v2':{'Filter':'v2 in Service.Tags'}}";

    private static readonly string NoExports = Exports("db", "west");

    private static EdgeReport[] Traffic => [Calls(), Reports.Received("web@west", "api", 5)];

    [Theory]
    [InlineData("api", "db", "west")]
    [InlineData("api", "api", "north")]
    [InlineData("*", "db", "west")]
    [InlineData("*", "*", "north")]
    public async Task Guard_RemovesAnExportInUse_NamesTheCallerAndWritesNothing(string exported, string service, string peer)
    {
        await ExportAsync(exported);
        var (entry, history) = (Exports(service, peer), View.History);

        var planned = await MustAsync("POST /v1/mesh/rollouts?dry-run", $"{{'Entries':[{entry}]}}");
        await GuardAsync(entry);

        Assert.Equal(("planned", false), (planned.Text("Status"), planned.GetProperty("Restored").GetBoolean()));
        Assert.Equal([$"Of the calls from web@west to api, all would fail, because {Unexported}."], Harms(planned));
        Assert.Equal(Harms(planned), Harms(await MustAsync($"GET /v1/mesh/rollout/{Current.Id}")));
        Assert.True(planned.GetProperty("Refused").GetBoolean());
        Assert.Equal((RolloutStatus.Reverted, true), (Current.Status, Current.IsRestored));
        Assert.Same(history, View.History);
    }

    [Theory]
    [InlineData("api", "*")]
    [InlineData("*", "api")]
    public async Task Guard_KeepsTheExportInAnotherForm_Passes(string exported, string service)
    {
        await ExportAsync(exported);

        await GuardAsync(Exports(service, "west"));
        await PassAsync(70, Traffic);

        Assert.Equal(RolloutStatus.Passed, Current.Status);
    }

    [Theory]
    [InlineData("DELETE /v1/peering/west")]
    [InlineData("DELETE /v1/connect/intentions/exact?source=web@west&destination=api")]
    public async Task Guard_PeerHasAlreadyLostItsAccess_Starts(string request)
    {
        await ExportAsync("api");
        Assert.StartsWith("200", await SendAsync(request));

        await GuardAsync(NoExports);

        Assert.Equal(RolloutStatus.Running, Current.Status);
    }

    [Theory]
    [InlineData("{'Entries':[{" + Resolver + ",'DefaultSubset':'v2'," + Subsets + "}]}", "v2")]
    [InlineData("{'Entries':[{" + Resolver + ",'DefaultSubset':'v1','Subsets':{'v1':{'Filter':'x in Service.Tags'}}}]}", "v1")]
    [InlineData("{'Canary':{'Service':'api','Canary':'v2'}}", "v2")]
    public async Task Rollout_LeavesPeersADefaultSubsetWithoutASidecar_IsRefused(string request, string subset)
    {
        await ExportAsync("api");

        var rollout = await MustAsync("POST /v1/mesh/rollouts", request);

        Assert.Equal("reverted", rollout.Text("Status"));
        Assert.EndsWith($"peers call the default subset, and {subset} has no healthy instance with a sidecar.", Harms(rollout).Single());
    }

    [Fact]
    public async Task Guard_UnlinksAnExportFromItsTerminatingGateway_IsRefused()
    {
        await ExportAsync("db");
        await MustAsync("PUT /v1/catalog/register", "{'Node':'db','Address':'127.0.0.1','Service':{'Service':'db','Port':1}}");
        await MustAsync("PUT /v1/catalog/register", """
            {'Node':'out','Address':'127.0.0.1','Service':{'Service':'out','Kind':'terminating-gateway','Port':1}}
            """);
        await WriteAsync("{'Kind':'terminating-gateway','Name':'out','Services':[{'Name':'db'}]}");
        await MustAsync("PUT /v1/connect/intentions/exact?source=web@west&destination=db", "{'Action':'allow'}");
        await PassAsync(5, Reports.Received("web@west", "db", 5));

        await GuardAsync("{'Kind':'terminating-gateway','Name':'out','Services':[{'Name':'other'}]}");

        Assert.EndsWith("no healthy terminating gateway would serve them", Current.Evidence.Single().Figures);
    }

    [Fact]
    public async Task Guard_DefaultSubsetLosesItsLastSidecarMeanwhile_IsRevertedInsteadOfPassing()
    {
        await ExportAsync("api");
        await AddSidecarAsync("v2");
        await GuardAsync($"{{{Resolver},'DefaultSubset':'v2',{Subsets}}}");

        await MustAsync("PUT /v1/catalog/deregister", "{'Node':'sidecar-v2'}");
        await PassAsync(70, Traffic);

        Assert.Equal((RolloutStatus.Reverted, "v1"), (Current.Status, View.Config.Resolver("api")!.DefaultSubset));
        Assert.Equal("web@west", Current.Evidence[0].Group.Source);
    }

    [Fact]
    public async Task Start_RepeatsTheIdOfARefusedChange_AcceptsOnlyThatChange()
    {
        await ExportAsync("api");
        await GuardAsync(NoExports);

        Assert.Matches("^200 .*reverted", await RepeatAsync(NoExports));
        Assert.StartsWith("409", await RepeatAsync(Exports("*", "west")));

        Task<string> RepeatAsync(string entry) => SendAsync("POST /v1/mesh/rollouts", $"{{'ID':'{Current.Id}','Entries':[{entry}]}}");
    }

    [Fact]
    public async Task Guard_TokenMayNotReadTheService_IsRefusedWithoutNames()
    {
        await ExportAsync("*");
        var token = await Acl.TokenAsync("""mesh = "write" """);

        var reply = await SendAsync("POST /v1/mesh/rollouts", $"{{'Entries':[{Exports("*", "north")}]}}", token);

        Assert.Matches("^200 .*reverted.*\"Refused\":true.*judged, but not shown", reply);
        Assert.DoesNotMatch("web|api|west", reply);
    }

    [Fact]
    public async Task Check_DefaultSubsetOfAnExportHasNoSidecar_FindsIt()
    {
        const string Finding = "Peers call the default subset v1 of api, which has no healthy instance with a sidecar.";
        await ExportAsync("*");
        Assert.DoesNotContain(Finding, await SendAsync("GET /v1/mesh/check"));

        await AddSidecarAsync("v2");
        await MustAsync("PUT /v1/catalog/deregister", "{'Node':'sidecar-v1'}");

        Assert.Contains($"\"Subject\":\"api\",\"Status\":\"error\",\"Message\":\"{Finding}", await SendAsync("GET /v1/mesh/check"));
        var stranger = await Acl.TokenAsync("""service "api-proxy" { policy = "read" }""");
        Assert.DoesNotContain(Finding, await SendAsync("GET /v1/mesh/check", token: stranger));
        await WriteAsync(NoExports);
        Assert.DoesNotContain(Finding, await SendAsync("GET /v1/mesh/check"));
    }

    private static string Exports(string service, string peer) =>
        $"{{'Kind':'exported-services','Name':'default','Services':[{{'Name':'{service}','Consumers':[{{'Peer':'{peer}'}}]}}]}}";

    private static List<string> Harms(JsonElement rollout) =>
        [.. rollout.GetProperty("Evidence").EnumerateArray().Where(e => e.Text("Metric") == "export").Select(e => e.Text("Message"))];

    private async Task AddSidecarAsync(string subset) => await MustAsync("PUT /v1/catalog/register", $$"""
        {'Node':'sidecar-{{subset}}','Address':'127.0.0.1',
         'Service':{'Service':'api-proxy','Kind':'connect-proxy','Port':2,'Tags':['{{subset}}'],'Proxy':{'DestinationServiceName':'api'} } }
        """);

    private async Task ExportAsync(string service)
    {
        await AddSidecarAsync("v1");
        await MustAsync("POST /v1/peering/token", "{'PeerName':'west','ServerExternalAddresses':['127.0.0.1:1']}");
        await WriteAsync(Exports(service, "west"));
        await WriteAsync(Intentions("{'Name':'web','Action':'allow'},{'Name':'web','Peer':'west','Action':'allow'}"));
        await PassAsync(10, Traffic);
    }
}
