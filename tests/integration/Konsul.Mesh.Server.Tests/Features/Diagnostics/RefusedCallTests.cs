using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

/// <summary>Diagnosis of calls that real proxies refused or could not deliver.</summary>
public sealed class RefusedCallTests
{
    [Fact]
    public async Task Explain_RefusedByAGatewaysLimitOrAJwt_FailsAtThatStep()
    {
        await using var mesh = await LiveMesh.StartAsync();
        await mesh.ApplyAsync(
            "{'Kind':'rate-limit','Name':'edge','Limits':[{'Name':'one','Limit':1,'Window':'1h','Mode':'local'}]}",
            "{'Kind':'service-intentions','Name':'api','JWT':{'Providers':[{'Name':'idp'}]},'Sources':[{'Name':'*','Action':'allow'}]}");
        var (limited, anonymous) = (new MeshCall("edge", "GET", "/", Role: "ops"), new MeshCall("web", "GET", "/"));
        Assert.Matches("^warning .*without a JWT from idp", (await mesh.ExplainAsync(anonymous, isExact: false))["intention"]);

        foreach (var (call, status) in new[] { (limited, 200), (limited, 429), (anonymous, 401) })
            Assert.Equal(status, (await mesh.SendAsync(call)).Status);

        await ExplainsAsync(limited, "limit", "error A rate limit of edge rejected 1 calls");
        await ExplainsAsync(anonymous, "intention", "error The intention * => api");
        await ExplainsAsync(anonymous, "traffic", "warning");

        Task ExplainsAsync(MeshCall call, string step, string start) => Eventually.HoldsAsync(start, async () =>
            (await mesh.ExplainAsync(call, isExact: false))[step] is var s && s.StartsWith(start, StringComparison.Ordinal) ? null : s);
    }

    [Fact]
    public async Task Explain_RejectedByADividedLimit_NamesTheDivisionAndItsRemedies()
    {
        await using var mesh = await LiveMesh.StartAsync();
        await mesh.ApplyAsync("{'Kind':'rate-limit','Name':'edge','Limits':[{'Name':'one','Limit':1,'Window':'1h'}]}");
        var call = new MeshCall("edge", "GET", "/", Role: "ops");
        Assert.Equal(200, (await mesh.SendAsync(call)).Status);
        Assert.Equal(429, (await mesh.SendAsync(call)).Status);
        const string Explain = "/v1/mesh/explain?source=edge&destination=api&path=/";
        var alone = await mesh.Server.UntilAsync(Explain, reply => reply.Text.Contains("Raise the limit", StringComparison.Ordinal));

        await mesh.Server.MustPutAsync("/v1/agent/service/register", """{"Kind":"ingress-gateway","Name":"edge","ID":"idle"}""");

        Assert.DoesNotContain("divided", alone.Text, StringComparison.Ordinal);
        Assert.Matches("divided among all healthy instances.*--redis.*Mode to local", (await mesh.Server.GetAsync(Explain)).Text);
    }

    [Fact]
    public async Task Explain_CorsPreflight_SucceedsLikeTheRealOne()
    {
        await using var mesh = await LiveMesh.StartAsync();
        await mesh.ApplyAsync(
            "{'Kind':'service-router','Name':'api','Routes':[{'CORS':{'AllowOrigins':['https://a.test'],'AllowMethods':['PUT']}}]}",
            mesh.Ingress("{'Name':'api','Hosts':['site.test'],'JWT':{'Providers':[{'Name':'idp'}]}}"));
        var preflight = new MeshCall("edge", "OPTIONS", "/", "Host:site.test Origin:https://a.test Access-Control-Request-Method:PUT");
        var ordinary = preflight with { Headers = "Host:site.test Origin:https://a.test" };

        var steps = await mesh.ExplainAsync(preflight);

        Assert.Equal(204, (await mesh.SendAsync(preflight)).Status);
        Assert.StartsWith("ok Routes[0] responds to the CORS preflight request itself.", steps["route"], StringComparison.Ordinal);
        Assert.DoesNotContain(steps.Values, step => step.StartsWith("error", StringComparison.Ordinal));
        Assert.Equal(401, (await mesh.SendAsync(ordinary)).Status);
        Assert.StartsWith("error The JWT requirement of edge", (await mesh.ExplainAsync(ordinary))["intention"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Explain_RejectedByAGatewaysLimitPerHeader_DoesNotBlameTheDestination()
    {
        await using var mesh = await LiveMesh.StartAsync();
        await mesh.ApplyAsync(
            LiveMesh.Allow("api"),
            "{'Kind':'rate-limit','Name':'edge','Limits':[{'Name':'one','Limit':1,'Window':'1h','Mode':'local','Key':['header:x-user']}]}",
            "{'Kind':'rate-limit','Name':'api','Limits':[{'Name':'many','Limit':100,'Window':'1h','Mode':'local'}]}");
        var call = new MeshCall("edge", "GET", "/", "Host:site.test x-user:ann", Role: "ops");
        Assert.Equal(200, (await mesh.SendAsync(call)).Status);
        Assert.Equal(429, (await mesh.SendAsync(call)).Status);

        var limit = "";
        await Eventually.HoldsAsync("the rejection is reported", async () =>
        {
            limit = (await mesh.ExplainAsync(call))["limit"];
            return limit.Contains("A rate limit of edge rejected 1 calls", StringComparison.Ordinal) ? null : limit;
        });

        Assert.Contains("The rate limits of api rejected no call", limit, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ExplainAndSuggest_DestinationDown_KnowTheServiceAndItsCalls()
    {
        await using var mesh = await LiveMesh.StartAsync();
        await mesh.ApplyAsync(LiveMesh.Allow("gone"));
        Assert.Equal(503, (await mesh.SendAsync(new MeshCall("gone", "GET", "/"))).Status);
        Assert.Equal(200, (await mesh.SendAsync(new MeshCall("web", "GET", "/up"))).Status);
        await mesh.ApplyAsync(
            "{'Kind':'service-resolver','Name':'api','DefaultSubset':'none','Subsets':{'none':{'Filter':'Service.Port == 1'}}}");
        Assert.Equal(503, (await mesh.SendAsync(new MeshCall("web", "GET", "/down"))).Status);

        var explained = (await mesh.Server.GetAsync("/v1/mesh/explain?source=web&destination=gone")).Text;
        var suggested = await mesh.Server.UntilAsync(
            "/v1/mesh/intentions/suggest?l7", r => r.Text.Contains("api was unavailable. Their paths", StringComparison.Ordinal));

        Assert.Contains("gone has no instances in dc1", explained);
        Assert.DoesNotContain("not registered", explained);
        Assert.Matches("""Name":"gone","Sources":\[{"Name":"web","Action":"allow".*gone was unavailable""", suggested.Text);
    }
}
