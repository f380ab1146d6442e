using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Server.Tests.Features.Rollouts;
using Konsul.Mesh.State.Rollouts;
using static Konsul.Mesh.Server.Tests.Features.ConfigEntries.SubsetRelease;

namespace Konsul.Mesh.Server.Tests.Features.ConfigEntries;

public sealed class ConfigSetTests : GuardedServer
{
    private const string Apply = "POST /v1/mesh/apply";

    [Fact]
    public async Task Apply_RenamedSubset_IsOneWrite()
    {
        await MustAsync(Apply, $"{{{Entries("blue")}}}");
        Assert.StartsWith("400", await SendAsync("PUT /v1/config", Resolver("green")));
        Assert.StartsWith("400", await SendAsync("PUT /v1/config", Splitter("green")));
        var rename = $"{{{Entries("green")},'Delete':['service-intentions/api','service-router/api']}}";

        var before = View.History;
        var planned = await SendAsync($"{Apply}?dry-run", rename);
        Assert.Same(before, View.History);
        var applied = await SendAsync($"{Apply}?revision-name=r2", rename);

        Assert.Equal(planned, applied);
        Assert.Matches("^200 .*delete.*unchanged.*update.*update", applied);
        await RestartAsync();
        var index = View.Config.Resolver("api")!.ModifyIndex;
        Assert.Equal([index, index, index], View.History.All.Where(r => r.Stamp.Name == "r2").Select(r => r.Index));
        Assert.Equal("green", View.Config.Splitter("api")!.Splits.Single().ServiceSubset);
    }

    [Fact]
    public async Task Rehearse_RenamedSubset_IsAcceptedLikeItsWrite()
    {
        await MustAsync(Apply, $"{{{Entries("blue")}}}");

        Assert.Matches("^200 .*config apply", await SendAsync("POST /v1/mesh/intentions/rehearse", $"{{{Entries("green")}}}"));
    }

    [Fact]
    public async Task Apply_BadSets_WriteNothing()
    {
        var token = await Acl.TokenAsync("""service "api" { policy = "write" }""");
        var deletions = string.Join(',', Enumerable.Range(0, 1025).Select(i => $"'service-router/s{i}'"));
        (string Members, string Response)[] cases =
        [
            ($"'Entries':[{Resolver("blue")},{Splitter("green")}]", "400 .*green"),
            ($"{Entries("blue")},'Cas':{{'service-resolver/api':1}}", "409 service-resolver/api was modified concurrently"),
            ($"'Entries':[{Router}],'Delete':['service-resolver/api'],'Cas':{{'service-resolver/default/api':0}}", "409"),
            ($"{Entries("blue")},'Cas':{{'service-router/api':0}}", "400 .*none of the entries"),
            ($"{Entries("blue")},'Delete':['service-resolver/api']", "400 .*more than once"),
            ($"{Entries("blue")},'Delete':['service-router']", "400 .*KIND/NAME"),
            ($"{Entries("blue")},'Delete':['router/api']", "400 .*kind"),
            ($"{Entries("blue")},'Delete':['service-intentions/api']", "403 .*intention"),
            ($"'Entries':[{Router},{Resolver("blue", "db")}]", "403 .*db"),
            ($"'Delete':[{deletions}]", "413"),
            ("", "400 .*Entries"),
        ];
        var before = View.History;

        foreach (var (members, response) in cases)
        {
            Assert.Matches($"^{response}", await SendAsync(Apply, $"{{{members}}}", token));
            Assert.Matches($"^{response}", await SendAsync($"{Apply}?dry-run", $"{{{members}}}", token));
        }

        Assert.Same(before, View.History);
    }

    [Fact]
    public async Task Apply_PatternsFitOnlySeparateRequests_IsTooLarge()
    {
        var routes = string.Join(',', Enumerable.Range(0, 60).Select(i => $"{{'Match':{{'HTTP':{{'PathRegex':'/{i}a{{990}}'}}}}}}"));
        var routers = Array.ConvertAll(["a", "b"], name => $"{{'Kind':'service-router','Name':'{name}','Routes':[{routes}]}}");

        Assert.StartsWith("413", await SendAsync(Apply, $"{{'Entries':[{routers[0]},{routers[1]}]}}"));
        Assert.StartsWith("200", await SendAsync(Apply, $"{{'Entries':[{routers[1]}]}}"));
    }

    [Fact]
    public async Task Apply_RenamedJwtProvider_IsNotValidatedHalfway()
    {
        await MustAsync(Apply, $"{{{Uses("old")}}}");

        await MustAsync(Apply, $"{{{Uses("new")},'Delete':['jwt-provider/old']}}");

        Assert.Equal("new", View.Config.OfKind("jwt-provider").Single().Name);

        static string Uses(string provider)
        {
            var jwt = $"'JWT':{{'Providers':[{{'Name':'{provider}'}}]}}";
            var permissions = $"'Permissions':[{{'Action':'allow','HTTP':{{'PathPrefix':'/'}},{jwt}}}]";
            var keys = "'Audiences':['*'],'JSONWebKeySet':{'Remote':{'URI':'https://127.0.0.1:1/keys'}}";
            var intentions = Intentions($"{{'Name':'web',{permissions}}},{{'Name':'job',{permissions}}}");
            return $"'Entries':[{intentions},{{'Kind':'jwt-provider','Name':'{provider}',{keys}}}]";
        }
    }

    [Fact]
    public async Task Apply_EqualContentDuringAGuard_SupersedesItInTheSameWrite()
    {
        await PassAsync(20, Calls());
        await GuardAsync(Router);

        await MustAsync(Apply, $"{{'Entries':[{Router},{Resolver("blue", "db")}]}}");
        await PassAsync(5, Calls(errors: 250));

        Assert.Equal((RolloutStatus.Superseded, View.Config.Resolver("db")!.ModifyIndex), (Current.Status, Current.ModifyIndex));
        Assert.NotNull(View.Config.Find("service-router", "api"));
    }
}
