using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

public sealed class AbortPermissionTests : GuardedServer
{
    private const string ResolverWithFailover = """
        {'Kind':'service-resolver','Name':'api','DefaultSubset':'v1','Failover':{'*':{'Service':'spare'}},
         'Subsets':{'v1':{'Filter':'v1 in Service.Tags'},'v2':{'Filter':'v2 in Service.Tags'}}}
        """;

    private const string WritesApi = "service \"api\" { policy = \"write\" }";

    [Fact]
    public async Task Abort_LastStepOfACanary_NeedsNoAccessToTheResolversFailover()
    {
        const string Id = "0c0ffee0-0000-4000-8000-000000000000";
        const string Canary = $"{{'ID':'{Id}','Duration':'20s','Canary':{{'Service':'api','Canary':'v2','Steps':[50]}}}}";
        var owner = await Acl.TokenAsync(WritesApi);
        await WriteAsync(ResolverWithFailover);
        await PassAsync(20, Subset("v1"), Subset("v1"));
        Assert.StartsWith("200", await SendAsync("POST /v1/mesh/rollouts", Canary, owner));
        for (var i = 0; i < 10 && View.Rollouts.Find(Id)!.Canary!.Weight < 100; i++)
            await PassAsync(5, Subset("v1"), Subset("v2"));
        Assert.Equal("v2", View.Config.Resolver("api")!.DefaultSubset);

        Assert.StartsWith("200", await SendAsync($"POST /v1/mesh/rollout/{Id}?action=abort", token: owner));

        Assert.Equal(RolloutStatus.Aborted, View.Rollouts.Find(Id)!.Status);
        Assert.Equal("v1", View.Config.Resolver("api")!.DefaultSubset);
    }

    [Fact]
    public async Task Abort_GuardedChangeThatRemovedAFailover_NeedsAccessToIt()
    {
        await WriteAsync(ResolverWithFailover);
        await GuardAsync("{'Kind':'service-resolver','Name':'api','Subsets':{'v1':{}}}");

        var response = await SendAsync($"POST /v1/mesh/rollout/{Current.Id}?action=abort", token: await Acl.TokenAsync(WritesApi));

        Assert.Matches("^403 .*spare", response);
        Assert.True(Current.IsRunning);
    }

    private static EdgeReport Subset(string name) => new(Calls(count: 500)) { Subset = name };
}
