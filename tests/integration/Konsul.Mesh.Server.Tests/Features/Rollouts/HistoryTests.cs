using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

public sealed class HistoryTests : GuardedServer
{
    private const string Entry = "service-intentions/api";

    [Fact]
    public async Task Rollback_UndoesADeletion_AndFindsARevisionByName()
    {
        var (token, accessor, _) = await Acl.NewTokenAsync("""service "api" { policy = "read" intentions = "write" }""");
        await SendAsync("PUT /v1/config?revision-name=closed", Intentions("{'Name':'web','Action':'deny'}"), token);
        await MustAsync("PUT /v1/connect/intentions/exact?source=db&destination=api", "{'Action':'allow'}");
        await MustAsync($"DELETE /v1/config/{Entry}");

        Assert.StartsWith("409", await SendAsync($"POST /v1/mesh/rollback/{Entry}?cas=3"));
        Assert.Contains("1 to 4 are kept", await SendAsync($"POST /v1/mesh/rollback/{Entry}?to=9"));
        await MustAsync($"POST /v1/mesh/rollback/{Entry}?cas=4");
        Assert.Equal(2, View.Intentions.ForDestination("api").Length);
        await MustAsync($"POST /v1/mesh/rollback/{Entry}?to=closed");
        Assert.Equal(IntentionAction.Deny, View.Intentions.ForDestination("api").Single().Action);

        await RestartAsync();
        var history = (await Acl.AsAsync(token, "GET", $"/v1/mesh/history/{Entry}")).Json.EnumerateArray().ToList();
        Assert.Equal(["update", "create", "delete", "update", "update", "create"], history.Select(r => r.Text("Action")));
        Assert.Equal(("rollback to revision 2", accessor), (history[0].Text("Reason"), history[4].Text("Actor")));
        Assert.Empty(history[0].Text("ActorName"));
        Assert.NotEmpty((await MustAsync($"GET /v1/mesh/history/{Entry}"))[0].Text("ActorName"));
    }

    [Fact]
    public async Task Rollback_ToContentThatTheTokenCouldNotWrite_IsDenied()
    {
        var token = await Acl.TokenAsync("""service "out" { policy = "write" }""");
        await WriteAsync("{'Kind':'service-defaults','Name':'out','Destination':{'Addresses':['a.test'],'Port':80}}");
        await WriteAsync("{'Kind':'service-defaults','Name':'out'}");

        Assert.Matches("^403 .*intention", await SendAsync("POST /v1/mesh/rollback/service-defaults/out", token: token));
    }

    [Theory]
    [InlineData("explain?source=web&destination=api", "shop/api")]
    [InlineData("traffic/breakdown?service=api&by=status", "Rows")]
    public async Task Diagnosis_WithANamespace_ResolvesNamesInIt(string target, string expected)
    {
        await PassAsync(5, Calls("shop/web", "shop/api"));

        Assert.Matches($"^200 .*{expected}", await SendAsync($"GET /v1/mesh/{target}&ns=shop"));
    }

    [Fact]
    public async Task Explain_NamesTheChangeBeforeTheFailures_NotEarlierOrLaterOnes()
    {
        const string Explain = "GET /v1/mesh/explain?source=web&destination=api";
        await PassAsync(20, Calls());
        await WriteAsync("{'Kind':'service-defaults','Name':'api'}");
        await PassAsync(20, Calls());
        Assert.DoesNotContain("was changed", await SendAsync(Explain));
        await MustAsync("PUT /v1/config?revision-name=%22run%20%60rm%60", Router);
        await WriteAsync("{'Kind':'service-defaults','Name':'unrelated'}");
        await PassAsync(20, Calls(errors: 125));
        await WriteAsync("{'Kind':'mesh'}");
        await PassAsync(10, Calls(errors: 125));

        var details = (await MustAsync(Explain)).GetProperty("Steps").EnumerateArray().Last().GetProperty("Details");

        Assert.StartsWith(
            "Failed or rejected calls rose from 0% to 50% after service-router/api was changed 30s ago "
            + "(revision 1, \"'run 'rm'\", by ",
            details.EnumerateArray().Single().GetString());
        var changes = await MustAsync("GET /v1/mesh/changes?service=api&window=40s");
        Assert.Equal(["mesh", "service-router"], changes.EnumerateArray().Select(r => r.Text("Kind")));
    }

    [Fact]
    public async Task Explain_SourceCallsFromAnotherDatacenter_PointsThere()
    {
        await PassAsync(5, new EdgeReport(Calls()) { Inbound = true, Datacenter = "dc2" });

        Assert.Matches("web calls from dc2.*--datacenter dc2", await SendAsync("GET /v1/mesh/explain?source=web&destination=api"));
        Assert.DoesNotContain("dc2", await SendAsync("GET /v1/mesh/explain?source=web&destination=db"));
    }
}
