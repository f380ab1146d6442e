using System.Text.Json;
using Konsul.Mesh.Server.Tests.Features.Rollouts;
using Konsul.Mesh.Server.Tests.Features.Traffic;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

/// <summary>Meshes in which the obvious finding would be wrong, or missing.</summary>
public sealed class MisdiagnosisTests : GuardedServer
{
    private const string Explain = "GET /v1/mesh/explain?source=web&destination=api";

    [Theory]
    [InlineData("unresponsive", "it takes calls and does not answer them")]
    [InlineData("ejected", "it is ejected")]
    [InlineData("from a later version", "it cannot be reached")]
    public async Task InstanceThatACallerAvoids_IsAWarning_UntilItsCheckFails(string reason, string symptom)
    {
        ReportAvoided(reason);

        var expected = $"A proxy of web avoids api on v1, which passes its health checks: [^.]*{symptom}";
        Assert.Matches($"^warning api: {expected}", await CheckAsync("health"));
        Assert.Matches(expected, await SendAsync(Explain));
        await MustAsync("PUT /v1/catalog/register", "{'Node':'v1','SkipNodeUpdate':true,'Check':{'Name':'disk','Status':'critical'}}");
        Assert.DoesNotContain("avoids", await CheckAsync("health"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""service "api" { policy = "read" } node_prefix "" { policy = "read" }""", "avoids")]
    [InlineData("""service "web" { policy = "read" } node_prefix "" { policy = "read" }""", "avoids")]
    [InlineData("""service_prefix "" { policy = "read" }""", "on v1")]
    public async Task AvoidedInstance_ShowsOnlyWhatATokenMayRead(string rules, string hidden)
    {
        ReportAvoided("ejected");

        var reply = await SendAsync("GET /v1/mesh/check", token: await Acl.TokenAsync(rules));

        Assert.DoesNotContain(hidden, reply, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{'Service':'api'}", "ok")]
    [InlineData("{'NumRetries':1}", "error")]
    [InlineData("{'Service':'absent'}", "error")]
    public async Task Router_NeedsInstancesOnlyWhereItsRoutesLead(string destination, string expected)
    {
        await WriteAsync($"{{'Kind':'service-router','Name':'shop','Routes':[{{'Match':{{'HTTP':{{'PathPrefix':'/a'}}}},"
            + $"'Destination':{destination}}}]}}");
        await RegisterWebAsync("[{'DestinationName':'shop','LocalBindPort':9191}]");

        Assert.StartsWith(expected, await CheckAsync("upstreams"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Sidecar_ThatHasJustRegisteredItself_HasTenSecondsToConnect()
    {
        await MustAsync("PUT /v1/catalog/register", """
            {'Node':'n1','Address':'127.0.0.1','Service':{'Service':'web','Port':1},
             'Check':{'CheckID':'konsul-app:web','Name':'app','ServiceID':'web','Status':'passing'} }
            """);
        await RegisterWebAsync();
        Acl.Server.Server.Traffic.Maintain();

        Assert.Equal("ok", await CheckAsync("proxy-connections"));
        await PassAsync(15);
        Assert.StartsWith("error", await CheckAsync("proxy-connections"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Caller_ThatIsDisconnected_FailsTheCallOnlyIfNoneArrives()
    {
        await RegisterWebAsync("[{'DestinationName':'api','LocalBindPort':9191}]");
        Assert.Contains("\"FailedStep\":\"source\"", await SendAsync(Explain), StringComparison.Ordinal);

        await PassAsync(10, Reports.Received("web", "api", 50));

        Assert.Matches("\"Success\":true.*Calls use its last configuration", await SendAsync(Explain));
    }

    [Theory]
    [InlineData("{'Kind':'service-defaults','Name':'api','Protocol':'http'}", 0, 0, false)]
    [InlineData(Router, 600, 0, false)]
    [InlineData(Router, 0, 300, false)]
    [InlineData(Router, 0, 0, true)]
    public async Task ErrorsOfTheApp_AreBlamedOnlyOnARouteThatTheyHaveFollowedSince(string entry, int idle, int healthy, bool isBlamed)
    {
        await PassAsync(600);
        await WriteAsync(entry);
        await PassAsync(idle);
        await PassAsync(60, Calls(errors: 100));
        await PassAsync(healthy, Calls());
        await PassAsync(60, Calls(errors: 100));

        Assert.Equal(isBlamed, (await SendAsync(Explain)).Contains("was changed", StringComparison.Ordinal));
    }

    private void ReportAvoided(string reason)
    {
        var avoided = new AvoidedEndpointReport { Service = "api", Datacenter = "dc1", Id = "v1/api", Reason = reason };
        Acl.Server.Server.Traffic.Record("n1", "web-proxy", "web", new ProxyReport { Status = new() { Avoided = { avoided } } });
    }

    private Task<JsonElement> RegisterWebAsync(string upstreams = "[]") => MustAsync("PUT /v1/catalog/register", $$"""
        {'Node':'n1','Address':'127.0.0.1','Service':{'Service':'web-proxy','Kind':'connect-proxy','Port':2,
         'Proxy':{'DestinationServiceName':'web','DestinationServiceID':'web','Upstreams':{{upstreams}} } } }
        """);

    private async Task<string> CheckAsync(string id) => CheckText.Of(await MustAsync("GET /v1/mesh/check"), id);
}
