using Konsul.Mesh.Server.Tests.Functional;

namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

/// <summary>With the default policy allow, a request that matches no permission passes, unless a wildcard denies it.</summary>
public sealed class OpenAllowListTests
{
    private const string AllowsHealth = "{'Action':'allow','HTTP':{'PathExact':'/health'}}";
    private const string DeniesTheRest = "{'Action':'deny','HTTP':{'PathPrefix':'/'}}";
    private const string DeniesDebug = "{'Action':'deny','HTTP':{'PathPrefix':'/debug'}}";

    [Theory]
    [InlineData(AllowsHealth, "deny", "ok", "error .* no permission that allows DELETE /admin")]
    [InlineData(AllowsHealth, "allow", "warning", "warning .* no permission that matches the request, so the default policy allows it")]
    [InlineData($"{AllowsHealth},{DeniesTheRest}", "allow", "ok", "error ")]
    [InlineData(DeniesDebug, "allow", "ok", "ok .* the default policy allows it")]
    public async Task Permissions_ThatOnlyAllow_DrawAWarning_AndExplainNamesTheDefault(
        string permissions, string wildcard, string check, string step)
    {
        await using var server = await TestServer.StartAsync();
        await PutAsync("/v1/agent/service/register", "{'Name':'web','Port':1,'Connect':{'Native':true}}");
        await PutAsync("/v1/agent/service/register", "{'Name':'api','Port':2,'Connect':{'Native':true}}");
        await PutAsync("/v1/config", "{'Kind':'service-defaults','Name':'api','Protocol':'http'}");
        var sources = $"{{'Name':'*','Action':'{wildcard}'}},{{'Name':'web','Permissions':[{permissions}]}}";
        await PutAsync("/v1/config", $"{{'Kind':'service-intentions','Name':'api','Sources':[{sources}]}}");

        Assert.StartsWith(check, CheckText.Of((await server.GetAsync("/v1/mesh/check")).Json, "intentions"), StringComparison.Ordinal);
        Assert.Matches($"^{step}", await ExplainAsync("DELETE", "/admin"));
        Assert.StartsWith("ok", await ExplainAsync("GET", "/health"), StringComparison.Ordinal);

        Task PutAsync(string path, string body) => server.MustPutAsync(path, body.Replace('\'', '"'));

        async Task<string> ExplainAsync(string method, string path)
        {
            var reply = await server.GetAsync($"/v1/mesh/explain?source=web&destination=api&method={method}&path={path}");
            var intention = reply.Json.GetProperty("Steps").EnumerateArray().Single(each => each.Text("Name") == "intention");
            return $"{intention.Text("Status")} {intention.Text("Message")}";
        }
    }
}
