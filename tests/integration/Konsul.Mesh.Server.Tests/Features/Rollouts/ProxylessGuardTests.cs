using Konsul.Mesh.Server.Features.Rehearsal;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

/// <summary>Settings that proxyless apps cannot apply. Sidecars report healthy calls from web to api throughout.</summary>
public sealed class ProxylessGuardTests : GuardedServer
{
    private const string RewriteA = "{'Match':{'HTTP':{'PathPrefix':'/a'}},'Destination':{'PrefixRewrite':'/x'}}";
    private const string RewriteB = "{'Match':{'HTTP':{'PathPrefix':'/b'}},'Destination':{'PrefixRewrite':'/x'}}";
    private const string RewriteAb = "{'Match':{'HTTP':{'PathPrefix':'/ab'}},'Destination':{'PrefixRewrite':'/y'}}";
    private const string ForwardAb = "{'Match':{'HTTP':{'PathPrefix':'/ab'}}}";
    private const string ForwardB = "{'Match':{'HTTP':{'PathPrefix':'/b'}}}";
    private const string Jwt = "'JWT':{'Providers':[{'Name':'idp'}]}";
    private const string Web = "{'Kind':'service-intentions','Name':'api','Sources':[{'Name':'web',";
    private const string AllowAll = "{'Action':'allow','HTTP':{'PathPrefix':'/'}}";
    private const string Limit = "{'Kind':'rate-limit','Name':'api','Limits':[{'Name':'all','Limit':9000,'Window':'1s'";

    [Fact]
    public async Task Forecast_ClientHasDialedTheService_NamesOnlyRoutesThatNewlyFail()
    {
        (string Before, string After, string? Setting)[] cases =
        [
            (ForwardB, RewriteA, "PrefixRewrite"),
            (ForwardB, "{'Destination':{'RequestHeaders':{'Remove':['x-secret']}}}", "RequestHeaders.Remove"),
            (RewriteA, $"{RewriteA},{RewriteB}", "PrefixRewrite"),
            (RewriteAb, RewriteA, "PrefixRewrite"),
            ($"{ForwardAb},{RewriteA}", RewriteA, "PrefixRewrite"),
            ($"{ForwardB},{RewriteA}", RewriteA, null),
            (RewriteA, $"{ForwardB},{RewriteA}", null),
            (RewriteA, RewriteAb, null),
            (ForwardB, $"{{'Match':{{'HTTP':{{'PathPrefix':'/'}}}}}},{RewriteA}", null),
            (ForwardB, "{'Match':{'HTTP':{'PathPrefix':'/a','Methods':['GET']}},'Destination':{'PrefixRewrite':'/x'}}", null),
        ];
        await AddProxylessAsync("web", port: 0);

        foreach (var (before, after, setting) in cases)
        {
            var forecast = await ForecastAsync(RouterOf(before), RouterOf(after), new DialingClient("web", "web-agent", ["api"]));

            string[] expected = setting is null
                ? []
                : [$"web => api: those on a route with {setting} would fail, because the caller is proxyless and cannot apply that"];
            Assert.True(expected.SequenceEqual(forecast.Harms.Select(h => $"{h.Source} => {h.Destination}: {h.Outcome}")), after);
        }
    }

    [Theory]
    [InlineData("web", "db")]
    [InlineData("job", "api")]
    public async Task Forecast_ClientDialsAnotherServiceOrIsDenied_FindsNoHarm(string caller, string dialed)
    {
        await AddProxylessAsync(caller, port: 0);

        var forecast = await ForecastAsync(Router, RouterOf(RewriteA), new DialingClient(caller, $"{caller}-agent", [dialed]));

        Assert.Empty(forecast.Harms);
    }

    [Theory]
    [InlineData("v1", "v3", true)]
    [InlineData("v1", "v2", false)]
    [InlineData("v3", "v3", false)]
    public async Task Forecast_RouteNewlyLeadsToAnEmptySubset_IsHarm(string before, string after, bool isHarmful)
    {
        await AddProxylessAsync("web", port: 0);

        var forecast = await ForecastAsync(RouteTo(before), RouteTo(after), new DialingClient("web", "web-agent", ["api"]));

        Assert.Equal(isHarmful, forecast.IsHarmful);

        static string RouteTo(string subset) =>
            RouterOf($"{{'Match':{{'HTTP':{{'PathPrefix':'/a'}}}},'Destination':{{'ServiceSubset':'{subset}'}}}}");
    }

    [Fact]
    public async Task Forecast_SettingHasNoEffectOnAClient_NotesOnlyTheNewOne()
    {
        await AddProxylessAsync("web", port: 0);

        var forecast = await ForecastAsync(
            RouterOf("{'Destination':{'IdleTimeout':'1s'}}"), RouterOf("{'Destination':{'IdleTimeout':'2s','RetryOnStatusCodes':[503]}}"),
            new DialingClient("web", "web-agent", ["api"]));

        Assert.Empty(forecast.Harms);
        Assert.Equal(["Proxyless clients that the change affects do not apply: RetryOnStatusCodes."], forecast.Notes);
    }

    [Theory]
    [InlineData(Web + "'Action':'allow'}]," + Jwt + "}", "a JWT requirement")]
    [InlineData(
        Web + "'Permissions':[{'Action':'deny','HTTP':{'Header':[{'Name':'user-agent','Exact':'bot'}]}}," + AllowAll + "]}]}",
        "a match on the header user-agent")]
    [InlineData(Limit + ",'OnBackendFailure':'closed'}]}", "the rate limit all")]
    [InlineData(
        "{'Kind':'service-defaults','Name':'api','EnvoyExtensions':[{'Name':'builtin/ext-authz',"
        + "'Arguments':{'Config':{'HttpService':{'Target':{'Service':{'Name':'authz'}}}}}}]}",
        "external authorization")]
    public async Task Guard_ServerWouldDenyCalls_IsRefused(string entry, string setting)
    {
        await AddServerAsync();

        var rollout = await MustAsync("POST /v1/mesh/rollouts", $"{{'Entries':[{entry}]}}");

        Assert.Equal("reverted", rollout.Text("Status"));
        Assert.Equal(
            $"Of the calls to api, those that depend on {setting} would be denied, because a proxyless server cannot evaluate that.",
            rollout.GetProperty("Evidence").EnumerateArray().Single().Text("Message"));
    }

    [Theory]
    [InlineData(Limit + "}]}", "rate limits")]
    [InlineData("{'Kind':'service-defaults','Name':'api','MaxInboundConnections':5}", "MaxInboundConnections")]
    [InlineData(
        Web + "'Action':'allow'},{'Name':'job','Permissions':[{'Action':'allow','HTTP':{'PathPrefix':'/'}," + Jwt + "}]}]}",
        "a JWT requirement")]
    public async Task Guard_ServerKeepsItsCallers_PassesWithANote(string entry, string setting)
    {
        var note = $"Proxyless servers that the change affects do not apply: {setting}.";
        await AddServerAsync();

        await GuardAsync(entry);
        Assert.Contains(note, Current.Notes);
        await PassAsync(70, Calls());

        Assert.Equal(RolloutStatus.Passed, Current.Status);
        Assert.Contains(note, Current.Notes);
    }

    [Fact]
    public async Task Guard_ServerStartsMeanwhile_IsRevertedInsteadOfPassing()
    {
        await PassAsync(10, Calls());
        await GuardAsync(Limit + ",'OnBackendFailure':'closed'}]}");

        await AddProxylessAsync("api", port: 1);
        await PassAsync(70, Calls());

        Assert.Equal((RolloutStatus.Reverted, null), (Current.Status, View.Config.Find("rate-limit", "api")));
    }

    private static string RouterOf(string routes) => $"{{'Kind':'service-router','Name':'api','Routes':[{routes}]}}";

    private async Task<Forecast> ForecastAsync(string oldEntry, string newEntry, DialingClient client)
    {
        await WriteAsync(oldEntry);
        var before = View;
        await WriteAsync(newEntry);
        return Forecast.Of(before, View, new() { Datacenter = "dc1", NodeName = "server" }, calls: [], [client]);
    }

    private async Task AddServerAsync()
    {
        await WriteAsync("{'Kind':'jwt-provider','Name':'idp','Audiences':['*'],'JSONWebKeySet':{'Local':{'Filename':'/unused/jwks'}}}");
        await AddProxylessAsync("api", port: 1);
        await PassAsync(10, Calls());
    }

    /// <summary>The records that <c>konsul-proxy xds</c> registers.</summary>
    private async Task AddProxylessAsync(string service, int port)
    {
        await MustAsync("PUT /v1/catalog/register", $$"""
            {'Node':'{{service}}','Address':'127.0.0.1','Service':{'Service':'{{service}}','Port':{{port}},
             'Connect':{'Native':{{(port > 0 ? "true" : "false")}} },'Meta':{'konsul-proxyless':'app'} } }
            """);
        await MustAsync("PUT /v1/catalog/register", $$"""
            {'Node':'{{service}}','Address':'127.0.0.1','Service':{'Service':'{{service}}-agent','Kind':'connect-proxy','Port':2,
             'Meta':{'konsul-proxyless':'agent'},
             'Proxy':{'DestinationServiceName':'{{service}}','DestinationServiceID':'{{service}}','Mode':'transparent'} } }
            """);
    }
}
