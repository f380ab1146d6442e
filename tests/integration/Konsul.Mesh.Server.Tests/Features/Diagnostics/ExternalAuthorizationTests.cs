namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

/// <summary>Checks through a real server: pushes and diagnosis.</summary>
public sealed class ExternalAuthorizationTests
{
    [Theory]
    [InlineData("web", "api")]
    [InlineData("edge", "edge")]
    public async Task Explain_AsTheCheckChanges_AgreesWithTheProxies(string source, string owner)
    {
        await using var mesh = await LiveMesh.StartAsync();
        var call = new MeshCall(source, "GET", "/");

        await AgreesAsync(Check(owner, "alt"), 200, $"^ok .*authorization of {owner} asks alt");
        Assert.Equal("alt", (string?)(await mesh.ConfigDumpAsync(owner))["externalAuthorization"]![0]!["target"]);
        await AgreesAsync(Check(owner, "ext"), 200, "^ok .*asks ext");
        await AgreesAsync(LiveMesh.Allow("ext").Replace("allow", "deny"), 403, $"^error .*intentions deny {owner} => ext");
        await AgreesAsync(Check(owner, "absent", "20ms"), 403, "^error .*fails closed. absent is not registered");
        Assert.Contains("fails closed. absent", (await mesh.Server.GetAsync("/v1/mesh/check")).Text);
        await AgreesAsync($"{{'Kind':'service-defaults','Name':'{owner}'}}", 200, "^ok (?!.*external)");
        await mesh.ApplyAsync(LiveMesh.Allow("ext"), "{'Kind':'service-resolver','Name':'api','Redirect':{'Service':'ext'}}");
        await AgreesAsync(Check("ext", "alt"), 403, "^error .*terminating gateway");

        async Task AgreesAsync(string entry, int status, string explanation)
        {
            await mesh.ApplyAsync(entry);
            Assert.Matches(explanation, (await mesh.ExplainAsync(call))["intention"]);
            Assert.Equal(status, (await mesh.SendAsync(call)).Status);
        }
    }

    [Fact]
    public async Task ExplainAndCheck_WhenAHostsAuthorizerIsDenied_SaySo()
    {
        await using var mesh = await LiveMesh.StartAsync();
        var call = new MeshCall("edge", "GET", "/");
        await mesh.ApplyAsync(mesh.Ingress("{'Name':'api','Hosts':['*'],'Edge':{'Authorizer':{'Service':'ext','Timeout':'30s'}}}"));
        Assert.Equal(200, (await mesh.SendAsync(call)).Status);
        Assert.StartsWith("ok", (await mesh.ExplainAsync(call))["route"]);

        await mesh.ApplyAsync(LiveMesh.Allow("ext").Replace("allow", "deny"));

        Assert.Equal(403, (await mesh.SendAsync(call)).Status);
        Assert.Matches("^error .*intentions deny edge => ext", (await mesh.ExplainAsync(call))["route"]);
        Assert.Contains("authorization at edge fails closed", (await mesh.Server.GetAsync("/v1/mesh/check")).Text);
    }

    private static string Check(string owner, string authorizer, string timeout = "30s") => $$"""
        {'Kind':'service-defaults','Name':'{{owner}}','EnvoyExtensions':[{'Name':'builtin/ext-authz',
         'Arguments':{'Config':{'HttpService':{'Target':{'Service':{'Name':'{{authorizer}}'},'Timeout':'{{timeout}}'} } } } }]}
        """;
}
