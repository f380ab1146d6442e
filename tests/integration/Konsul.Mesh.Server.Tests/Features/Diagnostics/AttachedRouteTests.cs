using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

public sealed class AttachedRouteTests
{
    private const string Parent = "'Parent':{'Service':'edge','Datacenter':'dc1'}";

    private static readonly string[] Paths = ["/", "/a", "/a/", "/ab", "/a/b", "/a/b/", "/a/b/c", "/A/b", "/b/"];

    /// <summary>The proxy looks rules up in an index, and explain scans them. Each rule responds with a status of its own.</summary>
    [Fact]
    public async Task Explain_GeneratedRoutes_NamesTheRuleThatTheGatewayPicks()
    {
        await using var mesh = await LiveMesh.StartAsync();
        var (random, port, statuses) = (new Random(43), mesh.Ports["edge"], new HashSet<int>());
        await mesh.ApplyAsync(
            $$"""
            {'Kind':'attached-listeners','Name':'l',{{Parent}},
             'Listeners':[{'Name':'any','Port':{{port}} },{'Name':'sub','Port':{{port}},'Hostname':'*.a.test'}]}
            """,
            Route("api", "'any'", "'api.test'", "{'Precedence':9,'Splits':[{'Service':'api','Weight':100}]}"));
        await mesh.Server.SendAsync("DELETE", "/v1/config/ingress-gateway/edge");
        for (var round = 0; round < 6; round++)
        {
            await mesh.ApplyAsync(Enumerable.Range(0, 6).Select(i => Route(
                $"r{i}", Pick("'any'", "'sub'", "'any','sub'"), Pick("", "'*.test'", "'b.a.test'", "'a.test','*.b.a.test'"),
                string.Join(',', Enumerable.Range(500 + (10 * i), 10).Select(Rule)))));
            for (var i = 0; i < 40; i++)
            {
                var call = new MeshCall(
                    "edge", Pick("GET", "PUT"), Pick(Paths), "Host:" + Pick("a.test", "b.a.test", "c.b.a.test", "other"));
                var (status, _) = await mesh.SendAsync(call);
                Assert.Contains($" {status}", (await mesh.ExplainAsync(call))["route"], StringComparison.Ordinal);
                statuses.Add(status);
            }
        }

        Assert.InRange(statuses.Count, 25, 61);
        var toApi = new MeshCall("edge", "GET", "/", "Host:api.test");
        Assert.Equal((200, "api /"), await mesh.SendAsync(toApi));
        Assert.DoesNotContain((await mesh.ExplainAsync(toApi)).Values, step => step.StartsWith("error", StringComparison.Ordinal));
        await mesh.ApplyAsync("{'Kind':'service-intentions','Name':'api','Sources':[{'Name':'web','Action':'allow'}]}");
        Assert.Equal(403, (await mesh.SendAsync(toApi)).Status);
        Assert.StartsWith("error", (await mesh.ExplainAsync(toApi))["intention"], StringComparison.Ordinal);

        string Pick(params string[] choices) => choices[random.Next(choices.Length)];

        string Rule(int status) => $$"""
            {'Precedence':{{random.Next(3)}},'Route':{'Response':{'StatusCode':{{status}} },'Match':{'HTTP':{
             '{{Pick("PathExact", "PathPrefix", "PathRegex")}}':'{{Pick(Paths)}}'
                 {{Pick("", ",'Methods':['PUT']", ",'CaseInsensitive':true")}} } } } }
            """;
    }

    [Fact]
    public async Task Diagnosis_MistakesAroundAGateway_NamesEach()
    {
        await using var mesh = await LiveMesh.StartAsync();
        var call = new MeshCall("edge", "GET", "/");
        await mesh.Server.SendAsync("DELETE", "/v1/config/ingress-gateway/edge");
        await mesh.ApplyAsync(
            $"{{'Kind':'attached-listeners','Name':'l',{Parent},'Listeners':[{{'Name':'l','Port':{mesh.Ports["edge"]}}}]}}",
            Route("api", "'l'", "", "{'Splits':[{'Service':'api','Weight':100}]}"),
            Route("alt", "'l'", "'alt.test'", "{'Splits':[{'Service':'alt','Weight':100}]}"),
            Route("broken", "'l'", "'broken.test'", "{'Route':{'Response':{'StatusCode':500}}}"),
            "{'Kind':'rate-limit','Name':'edge','Limits':[{'Name':'n','Limit':1,'Window':'1h','Mode':'local'}]}",
            "{'Kind':'service-intentions','Name':'api','Meta':{'konsul.io/resource':'R'},'Sources':[{'Name':'web','Action':'allow'}]}");

        Assert.Contains("not to api", (await mesh.ExplainAsync(call with { Headers = "Host:alt.test" }))["route"]);
        Assert.Contains("broken fails some requests", (await mesh.Server.GetAsync("/v1/mesh/check")).Text);
        Assert.Contains("In R, allow the source", (await mesh.Server.GetAsync("/v1/mesh/explain?source=edge&destination=api")).Text);
        await Eventually.HoldsAsync("the limit is named", async () =>
            await mesh.SendAsync(call) is (429, _) && (await mesh.ExplainAsync(call))["limit"].Contains("A rate limit of edge rejected"));
    }

    [Fact]
    public async Task Check_NamesAShadowedRule_AndAMissingPasswordFile()
    {
        const string ToApi = "'Splits':[{'Service':'api','Weight':100}]";
        const string Admin = "'Route':{'Match':{'HTTP':{'PathPrefix':'/admin/'}}},'Edge':{'BasicAuth':{'UserFile':'/missing/users'}}";
        await using var mesh = await LiveMesh.StartAsync();
        await mesh.Server.SendAsync("DELETE", "/v1/config/ingress-gateway/edge");
        await mesh.ApplyAsync(
            $"{{'Kind':'attached-listeners','Name':'l',{Parent},'Listeners':[{{'Name':'l','Port':{mesh.Ports["edge"]}}}]}}",
            Route("admin", "'l'", "", $"{{{Admin},{ToApi}}}"),
            Route("all", "'l'", "", $"{{'Precedence':1,'Route':{{'Match':{{'HTTP':{{'PathRegex':'/(.*)'}} }} }},{ToApi}}}"));

        var check = await mesh.Server.UntilAsync("/v1/mesh/check", r => r.Text.Contains("cannot use the UserFile /missing/users"));

        Assert.Contains("restricts /admin/, but the open rule for /(.*) is tried first and takes requests such as /admin/x", check.Text);
        Assert.Equal(200, (await mesh.SendAsync(new MeshCall("edge", "GET", "/admin/x"))).Status);
    }

    [Fact]
    public async Task Explain_BesideAListenerThatRedirects_AgreesWithTheListenerThatServes()
    {
        const string ToApi = "'Splits':[{'Service':'api','Weight':100}]";
        await using var mesh = await LiveMesh.StartAsync();
        await mesh.Server.SendAsync("DELETE", "/v1/config/ingress-gateway/edge");
        string[] rules =
        [
            $"{{{At("/office")} }},{ToApi},'Edge':{{'AllowedSources':['192.0.2.0/24']}} }}",
            $"{{{At("/broken")},'Response':{{'StatusCode':500}} }} }}",
            $"{{{At("/login")} }},{ToApi},'Edge':{{'Authorizer':{{'Service':'gone'}} }} }}",
            $"{{{ToApi}}}",
        ];
        var listeners = $"{{'Name':'a','Port':{FreePorts.Next()}}},{{'Name':'b','Port':{mesh.Ports["edge"]}}}";
        await mesh.ApplyAsync(
            $"{{'Kind':'attached-listeners','Name':'l',{Parent},'Listeners':[{listeners}]}}",
            Route("to-https", "'a'", "", "{'Route':{'Redirect':{'Scheme':'https'}}}"),
            Route("shop", "'b'", "'shop.test'", string.Join(',', rules)));

        foreach (var (path, status, cause) in new[] { ("/broken", 500, "500"), ("//office", 400, "400"), ("/login", 403, "fails closed") })
        {
            var call = new MeshCall("edge", "GET", path, "Host:shop.test");
            Assert.Equal(status, (await mesh.SendAsync(call)).Status);
            Assert.Matches($"^error .*{cause}", (await mesh.ExplainAsync(call))["route"]);
        }

        var redirected = await mesh.ExplainAsync(new MeshCall("edge", "GET", "/", "Host:other.test"));
        Assert.StartsWith("warning", redirected["route"]);
        Assert.DoesNotContain("leads to", redirected["upstream"]);
        Assert.Contains("Assumes the rule for /office", (await mesh.Server.GetAsync("/v1/mesh/explain?source=edge&destination=api")).Text);

        static string At(string prefix) => $"'Precedence':1,'Route':{{'Match':{{'HTTP':{{'PathPrefix':'{prefix}'}} }}";
    }

    private static string Route(string name, string listeners, string hosts, string rules) =>
        $"{{'Kind':'attached-route','Name':'{name}',{Parent},'Listeners':[{listeners}],'Hostnames':[{hosts}],'Rules':[{rules}]}}";
}
