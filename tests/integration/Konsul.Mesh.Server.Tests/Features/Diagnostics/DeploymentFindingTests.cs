using System.Text.Json;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Tests.Features.Rollouts;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

/// <summary>What check, explain and the traffic statistics say of a held instance of api, beside its two ordinary ones.</summary>
public sealed class DeploymentFindingTests : GuardedServer
{
    private static readonly EdgeReport Others = new(Calls()) { Subset = "v1" };

    [Fact]
    public async Task VersionOnTrial_IsNoFault()
    {
        Assert.DoesNotContain("deployments", await SendAsync("GET /v1/mesh/check"), StringComparison.Ordinal);
        await HoldAsync("2.0");
        await PassAsync(15, Others, Held(errors: 0));

        Assert.Matches("^ok api: The version \"2.0\" of api has been on trial for .*s, with 1 held", await CheckAsync("deployments"));
        Assert.Equal("ok", await CheckAsync("health"));
        var endpoints = await StepAsync("endpoints");
        Assert.Equal("ok", endpoints.Text("Status"));
        Assert.Equal("api (subset v1) has 1 healthy instance, and 1 held.", endpoints.Text("Message"));
        Assert.Contains("on trial", Details(endpoints), StringComparison.Ordinal);
        Assert.Equal("", Details(await StepAsync("traffic")));
    }

    [Fact]
    public async Task ErrorsOfHeldInstances_AreBlamedOnTheVersion_AndNotOnAnEarlierChange()
    {
        await PassAsync(60, Others);
        await WriteAsync(Router);
        await HoldAsync("2.0");
        await PassAsync(5, Others);
        await PassAsync(30, Others, Held(errors: 30));

        var traffic = await StepAsync("traffic");
        Assert.Matches("^Cause: The version \"2.0\" of api was rejected .* 180 of 300 calls to its held", Details(traffic));
        Assert.DoesNotContain("service-router", Details(traffic), StringComparison.Ordinal);
        Assert.Contains("`konsulctl rollout promote api --service-version 2.0`", traffic.Text("Fix"), StringComparison.Ordinal);
        var calls = await FindingAsync("calls");
        Assert.StartsWith("Cause: The version \"2.0\" of api", Details(calls), StringComparison.Ordinal);
    }

    [Fact]
    public async Task ErrorsOfAllInstances_DuringATrial_AreStillBlamedOnTheChange()
    {
        await HoldAsync("2.0");
        await PassAsync(30, Others, Held(errors: 0));
        await WriteAsync(Router);
        await PassAsync(15, new(Others) { Errors = 100 }, Held(errors: 20));

        var details = Details(await StepAsync("traffic"));

        Assert.Contains("after service-router/api was changed", details, StringComparison.Ordinal);
        Assert.DoesNotContain("Cause:", details, StringComparison.Ordinal);
    }

    [Fact]
    public async Task RejectedVersion_ThatServesAsTheLastResort_IsAnErrorAndAMetric()
    {
        await HoldAsync("2.0");
        await PassAsync(30, Others, Held(errors: 30));
        Assert.Contains("state=\"rejected\"} 1", await SendAsync("GET /metrics"), StringComparison.Ordinal);

        await MustAsync("PUT /v1/catalog/deregister", "{'Node':'v1'}");
        await MustAsync("PUT /v1/catalog/deregister", "{'Node':'v2'}");

        var (finding, metrics) = (await FindingAsync("deployments"), await SendAsync("GET /metrics"));
        Assert.Equal("error", finding.Text("Status"));
        Assert.EndsWith("serves as the last resort, because no other instance does.", finding.Text("Message"), StringComparison.Ordinal);
        Assert.Contains("`konsulctl rollout retry api --service-version 2.0`", finding.Text("Fix"), StringComparison.Ordinal);
        Assert.Contains("""konsul_deployment_held_versions{service_name="",service_namespace="",state="last_resort"} 1""", metrics);
        Assert.Contains("""konsul_deployment_verdicts_total{verdict="rejected"} 1""", metrics);
        Assert.Contains("""konsul_deployment_verdicts_total{verdict="unjudged"} 0""", metrics);
    }

    [Fact]
    public async Task RejectedVersion_IsAWarningWithItsEvidence_UntilItsInstancesAreGone()
    {
        await HoldAsync("2.0");
        await PassAsync(120, Others, Held(errors: 30));

        var finding = await FindingAsync("deployments");
        Assert.Equal("warning", finding.Text("Status"));
        Assert.Matches("^The version \"2.0\" of api was rejected .* ago, and still has 1 held instance.$", finding.Text("Message"));
        Assert.Matches("regressed: errors.*Of the calls .* failed", Details(finding));
        Assert.StartsWith("Roll the deployment back.", finding.Text("Fix"), StringComparison.Ordinal);
        Assert.Equal("ok", await CheckAsync("health"));

        await MustAsync("PUT /v1/catalog/deregister", "{'Node':'new'}");
        Assert.DoesNotContain("\"deployments\"", await SendAsync("GET /v1/mesh/check"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Version_IsHiddenFromATokenThatMayNotReadItsService()
    {
        await HoldAsync("secret-build");
        await PassAsync(30, Others, Held(errors: 30));
        await MustAsync("PUT /v1/catalog/register", "{'Node':'web','Address':'127.0.0.1','Service':{'Service':'web','Port':1}}");

        var ofOther = await SendAsync("GET /v1/mesh/check", token: await Acl.TokenAsync("service \"web\" { policy = \"read\" }"));
        var ofReader = await SendAsync("GET /v1/mesh/check", token: await Acl.TokenAsync("service \"api\" { policy = \"read\" }"));

        Assert.DoesNotContain("secret-build", ofOther, StringComparison.Ordinal);
        Assert.Contains("secret-build", ofReader, StringComparison.Ordinal);
    }

    [Fact]
    public async Task VersionsName_NeverBecomesPartOfACommand()
    {
        await HoldAsync("a`b;c`");
        await PassAsync(30, Others, Held(errors: 30));

        var finding = await FindingAsync("deployments");

        Assert.DoesNotContain('`', finding.Text("Message") + Details(finding));
        Assert.EndsWith("--service-version VERSION`.", finding.Text("Fix"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task HeldInstanceThatFails_IsReportedByItsOtherCheck_AndCannotBeginItsTrial()
    {
        await HoldAsync("2.0", ",{'CheckID':'http','Name':'HTTP','ServiceID':'api','Status':'critical'}");
        await PassAsync(10);

        Assert.Matches("^warning api: The trial .* because none of its instances is healthy", await CheckAsync("deployments"));
        Assert.Equal("api on new fails the check \"HTTP\"", Details(await FindingAsync("health")));
    }

    [Fact]
    public async Task SubsetWithOnlyHeldInstances_IsServedAsALastResort()
    {
        await HoldAsync("2.0");
        await MustAsync("PUT /v1/catalog/deregister", "{'Node':'v1'}");

        var endpoints = await StepAsync("endpoints");

        Assert.Equal("warning", endpoints.Text("Status"));
        Assert.StartsWith("api (subset v1) has only held instances", endpoints.Text("Message"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Statistics_TellHeldInstancesAndTheirCallsApart()
    {
        await HoldAsync("2.0");
        await PassAsync(10, Others, Held(errors: 0));

        var services = (await MustAsync("GET /v1/mesh/traffic/services")).GetProperty("Services").EnumerateArray();
        var api = services.Single(service => service.Text("Name") == "api");
        Assert.Equal("3 2 1", $"{api.GetProperty("Instances")} {api.GetProperty("Healthy")} {api.GetProperty("Held")}");
        Assert.Equal((100, 500), (await RequestsAsync("held"), await RequestsAsync("other")));
        Assert.StartsWith("400", await SendAsync("GET /v1/mesh/traffic/series?to=api&instances=all"), StringComparison.Ordinal);
        Assert.StartsWith("400", await SendAsync("GET /v1/mesh/traffic/series?to=api&instances=held&subset=v1"), StringComparison.Ordinal);

        async Task<int> RequestsAsync(string instances)
        {
            var series = await MustAsync($"GET /v1/mesh/traffic/series?to=api&instances={instances}");
            return series.GetProperty("Total").GetProperty("Requests").GetInt32();
        }
    }

    private static EdgeReport Held(ulong errors) => new(Calls(count: 50, errors: errors)) { Subset = GuardedVersions.HeldSubset("v1") };

    private static string Details(JsonElement finding) => string.Join(' ', finding.GetProperty("Details").EnumerateArray());

    private Task<JsonElement> HoldAsync(string version, string moreChecks = "") => MustAsync("PUT /v1/catalog/register", $$"""
        {'Node':'new','Address':'127.0.0.2',
         'Service':{'Service':'api','Port':1,'Tags':['v1'],'Connect':{'Native':true},
                    'Meta':{'{{GuardedVersions.VersionKey}}':'{{version}}','{{GuardedVersions.GuardKey}}':'2m'} },
         'Checks':[{'CheckID':'hold','Name':'Hold','ServiceID':'api','Status':'critical','Output':'{{GuardedVersions.HeldOutput}}'}
                   {{moreChecks}}]}
        """);

    private async Task<string> CheckAsync(string id) => CheckText.Of(await MustAsync("GET /v1/mesh/check"), id);

    private async Task<JsonElement> FindingAsync(string id)
    {
        var checks = (await MustAsync("GET /v1/mesh/check")).GetProperty("Checks").EnumerateArray();
        return checks.Single(check => check.Text("ID") == id).GetProperty("Findings")[0];
    }

    private async Task<JsonElement> StepAsync(string name)
    {
        var steps = (await MustAsync("GET /v1/mesh/explain?source=web&destination=api")).GetProperty("Steps").EnumerateArray();
        return steps.Single(step => step.Text("Name") == name);
    }
}
