using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Server.Tests.Features.Rollouts;
using Konsul.Mesh.State.History;
using Konsul.Mesh.State.Rollouts;
using static Konsul.Mesh.Server.Tests.Features.ConfigEntries.SubsetRelease;

namespace Konsul.Mesh.Server.Tests.Features.ConfigEntries;

public sealed class ReleaseRollbackTests : GuardedServer
{
    private const string RollBack = "POST /v1/mesh/release/rollback?name=";

    private string? Subset => View.Config.Splitter("api")?.Splits.Single().ServiceSubset;

    [Fact]
    public async Task Rollback_ReleaseAfterRelease_RestoresEachInOneWrite()
    {
        await ReleaseAsync("r1", Entries("blue"));
        await ReleaseAsync("r2", $"{Entries("green")},'Delete':['service-intentions/api']");
        Assert.StartsWith("400", await SendAsync("POST /v1/mesh/rollback/service-resolver/api"));
        Assert.Matches("^409 service-resolver/api, service-splitter/api changed after", await SendAsync($"{RollBack}r1"));
        var planned = await SendAsync($"{RollBack}r2&dry-run");
        Assert.Equal("green", Subset);

        Assert.Equal(planned, await SendAsync($"{RollBack}r2&revision-name=undo"));
        Assert.Equal(("blue", 1), (Subset, View.Intentions.ForDestination("api").Length));
        Assert.Equal([3], View.History.All.Where(r => r.Stamp.Name == "undo").CountBy(r => r.Index).Select(write => write.Value));
        await MustAsync($"{RollBack}r1");
        Assert.Equal((null, "v1"), (Subset, View.Config.Resolver("api")!.DefaultSubset));

        var before = View.History;
        await MustAsync($"{RollBack}r1");
        Assert.Same(before, View.History);
        Assert.StartsWith("404", await SendAsync($"{RollBack}r3"));
        Assert.StartsWith("400", await SendAsync(RollBack));
        Assert.StartsWith("400", await SendAsync($"{RollBack}r1&revision-name=r1"));
    }

    [Fact]
    public async Task Rollback_Forced_DiscardsLaterChanges_ButStaysValid()
    {
        await ReleaseAsync("r1", Entries("blue"));
        await ReleaseAsync("r2", Entries("green"));
        await WriteAsync("{'Kind':'service-router','Name':'web','Routes':[{'Destination':{'Service':'api','ServiceSubset':'green'}}]}");
        Assert.Matches("^400 .*green", await SendAsync($"{RollBack}r1&force"));
        await MustAsync("DELETE /v1/config/service-router/web");

        Assert.Contains("\"ChangedSince\":true", await SendAsync($"{RollBack}r1&force"));

        Assert.Null(Subset);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Rollback_GuardedRelease_IsUndone(bool isPromoted)
    {
        await ReleaseAsync("r1", Entries("blue"));
        await StartAsync($"'RevisionName':'r2',{Entries("green")}");
        if (isPromoted)
            await MustAsync($"POST /v1/mesh/rollout/{Current.Id}?action=promote");

        await MustAsync($"{RollBack}r2");
        await PassAsync(5, Calls());

        Assert.Equal(("blue", isPromoted ? RolloutStatus.Promoted : RolloutStatus.Superseded), (Subset, Current.Status));
    }

    [Fact]
    public async Task Rollback_CanaryThatAnotherTokenPromoted_UndoesAllItsSteps()
    {
        var token = await Acl.TokenAsync("""service "api" { policy = "write" }""");
        await StartAsync("'RevisionName':'r1','Canary':{'Service':'api','Stable':'v1','Canary':'v2'}");
        Assert.StartsWith("200", await SendAsync($"POST /v1/mesh/rollout/{Current.Id}?action=promote", token: token));

        await MustAsync($"{RollBack}r1");

        Assert.Equal((null, "v1"), (Subset, View.Config.Resolver("api")!.DefaultSubset));
    }

    [Fact]
    public async Task Rollback_NeededRevisionIsDropped_IsRefusedEvenIfForced()
    {
        await MustAsync("PUT /v1/config?revision-name=r1", Intentions("{'Name':'job','Action':'allow'}"));
        await MustAsync("PUT /v1/config?revision-name=r1", Router);
        for (var i = 1; i < ConfigHistory.MaxRevisions; i++)
            await WriteAsync(Intentions($"{{'Name':'job-{i}','Action':'allow'}}"));
        Assert.Matches("^410 .*revision 1 of service-intentions/api is no longer kept", await SendAsync($"{RollBack}r1&force"));

        await WriteAsync(Intentions("{'Name':'web','Action':'allow'}"));

        Assert.Matches("^410 .*some entries are no longer kept", await SendAsync($"{RollBack}r1&force"));
        Assert.NotNull(View.Config.Find("service-router", "api"));
    }

    [Fact]
    public async Task Rollback_InAnyNamespace_FindsTheRelease()
    {
        await ReleaseAsync("v2&ns=shop", Entries("blue"));

        await MustAsync($"{RollBack}v2&ns=*");

        Assert.Empty(View.Config.OfKind("service-splitter"));
    }

    [Theory]
    [InlineData("/v1/mesh/release/rollback?name=v2")]
    [InlineData("/v1/mesh/release/rollback?name=v2&dry-run")]
    [InlineData("/v1/mesh/rollback/service-resolver/api")]
    public async Task Rollback_ToASubsetThatWasRetired_Warns(string path)
    {
        await ReleaseAsync("v2", "'Entries':[{'Kind':'service-resolver','Name':'api'}]");
        await MustAsync("PUT /v1/catalog/deregister", "{'Node':'v1'}");

        var reply = await Acl.MustAsync("POST", path);

        Assert.Contains("subset v1 of api, which has no healthy instance", reply.Headers["X-Konsul-Warning"]);
    }

    [Fact]
    public async Task Rollback_NameOfSeveralTenants_UndoesOnlyTheOneThatIsMeant()
    {
        var (token, accessor, _) = await Acl.NewTokenAsync("""service "db" { policy = "write" }""");
        await ReleaseAsync("v2", Entries("blue"));
        await ReleaseAsync("v2&ns=shop", Entries("blue"));
        await ReleaseAsync("mixed", $"'Entries':[{Router},{{'Kind':'service-defaults','Name':'db'}}]");
        Assert.StartsWith("200", await SendAsync("POST /v1/mesh/apply?revision-name=v2", $"{{{Entries("blue", "db")}}}", token));

        var refusal = await SendAsync($"{RollBack}mixed", token: token);
        Assert.Equal((true, false), (refusal.StartsWith("403", StringComparison.Ordinal), refusal.Contains("api")));
        Assert.Matches($"^409 2 tokens .*{accessor}", await SendAsync($"{RollBack}v2"));
        await MustAsync($"{RollBack}v2&actor={accessor}&dry-run");
        Assert.StartsWith("200", await SendAsync($"{RollBack}v2&ns=*", token: token));
        await MustAsync($"{RollBack}v2&ns=shop");

        Assert.Equal(["api"], View.Config.OfKind("service-splitter").Select(entry => entry.Name));
    }

    [Fact]
    public async Task Rollback_ToContentThatTheTokenCouldNotWrite_IsDenied()
    {
        var token = await Acl.TokenAsync("""service "out" { policy = "write" }""");
        await WriteAsync("{'Kind':'service-defaults','Name':'out','Destination':{'Addresses':['a.test'],'Port':80}}");
        await ReleaseAsync("r1", "'Entries':[{'Kind':'service-defaults','Name':'out'}]");

        Assert.Matches("^403 .*intention", await SendAsync($"{RollBack}r1", token: token));
    }

    private Task ReleaseAsync(string name, string members) => MustAsync($"POST /v1/mesh/apply?revision-name={name}", $"{{{members}}}");
}
