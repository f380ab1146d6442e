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
