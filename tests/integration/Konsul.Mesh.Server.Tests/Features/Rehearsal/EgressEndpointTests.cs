using System.Net;
using System.Text.Json;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Trust;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Features.Traffic;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Server.Tests.Features.Rehearsal;

/// <summary>The transparent proxy of shop/web has passed connections through to two hosts.</summary>
public sealed class EgressEndpointTests : IAsyncLifetime
{
    private const string Deny = "{'Kind':'mesh','TransparentProxy':{'MeshDestinationsOnlyNamespaces':['shop']}}";
    private const string Link = "{'Kind':'terminating-gateway','Name':'terminating-gateway','Services':[{'Name':'*','Namespace':'shop'}]}";

    private readonly AclServer _acl = new();

    public async ValueTask InitializeAsync()
    {
        await _acl.InitializeAsync();
        await CallAsync(
            "PUT", "/v1/catalog/register?ns=shop",
            "{'Node':'n','Address':'192.0.2.1','Service':{'Service':'web-sidecar-proxy','Kind':'connect-proxy','Port':1,"
            + "'Proxy':{'DestinationServiceName':'web','LocalServicePort':2,'Mode':'transparent'}}}");
        Report(1, "pay.test:443", "192.0.2.7:5432", "not a host:1");
    }

    public ValueTask DisposeAsync() => _acl.DisposeAsync();

    [Fact]
    public async Task Suggest_Egress_WritesTheAllowlistThatDefaultDenyNeeds()
    {
        var entries = Items(await CallAsync("GET", "/v1/mesh/intentions/suggest?ns=*&egress"), "Entries").ConvertAll(e => $"{e}");

        Assert.Equal(["deny 192.0.2.7:5432", "deny pay.test:443"], Changes(await RehearseAsync(Deny)));
        Assert.Equal(["deny 192.0.2.7:5432"], Changes(await RehearseAsync([Deny, .. entries[2..]])));
        var complete = await RehearseAsync([Deny, .. entries]);
        Assert.Empty(Changes(complete));
        Assert.DoesNotMatch("no-calls|not-rehearsed", $"{complete}");
        Assert.Empty(Items(await CallAsync("GET", "/v1/mesh/intentions/suggest?ns=*"), "Entries"));

        await WriteAsync([Deny, .. entries]);
        Assert.StartsWith("ok The intention shop/web", await ExplainAsync("pay.test:443", "intention"), StringComparison.Ordinal);
        Assert.Empty(Items(await CallAsync("GET", "/v1/mesh/intentions/suggest?ns=*&egress"), "Entries"));
    }

    [Fact]
    public async Task Rehearse_NarrowerDestination_ListsItsCalls()
    {
        await WriteAsync(Destination("db", "*.db.test"), Link);
        Report(2, "shop/db");

        Assert.Equal(["may-deny shop/db"], Changes(await RehearseAsync(Destination("db", "a.db.test"))));
    }

    [Fact]
    public async Task Explain_Host_FollowsTheProxysDecision()
    {
        await WriteAsync(Destination("pay", "*.test"));
        Assert.Matches("^warning .*passes through", await ExplainAsync("pay.test:443", "upstream"));
        Assert.Matches("^error No terminating gateway", await ExplainAsync("shop/pay", "upstream"));
        Assert.Matches("No terminating gateway links shop/pay", $"{await CallAsync("GET", "/v1/mesh/check")}");

        await WriteAsync(
            Deny, Link, "{'Kind':'service-intentions','Name':'pay','Namespace':'shop','Sources':[{'Name':'web','Action':'deny'}]}");

        Assert.Matches("^error .*denies the call", await ExplainAsync("pay.test:80", "upstream"));
        Assert.Matches("^ok .*shop/pay", await ExplainAsync("pay.test:443", "upstream"));
        Assert.Matches("^error .*no healthy terminating gateway", await ExplainAsync("pay.test:443", "endpoints"));
        Assert.Matches("^error .*denies it", await ExplainAsync("pay.test:443", "intention"));
    }

    [Fact]
    public async Task Passthrough_InEdgesAndTheMap_IsBoundedAndHiddenFromOtherTenants()
    {
        Assert.Equal(
            ["192.0.2.7:5432 False", "pay.test:443 False"],
            Items(await CallAsync("GET", "/v1/mesh/traffic/edges?ns=shop"), "Edges")
                .Select(e => $"{e.Text("Destination")} {e.GetProperty("MutualTLS")}"));
        Report(2, [.. Enumerable.Range(0, 50).Select(i => $"h{i}.test:443")]);
        var map = await CallAsync("GET", "/v1/mesh/traffic/map?ns=shop");
        Assert.Equal((20, 20), (Items(map, "Nodes").Count(n => n.Text("Kind") == "external"), Items(map, "Edges").Count));

        var tenant = await _acl.TokenAsync("""service_prefix "" { policy = "write" }""");
        foreach (var path in (string[])["traffic/edges?", "traffic/map?", "traffic/services?", "intentions/suggest?egress&"])
        {
            var reply = await _acl.AsAsync(tenant, "GET", $"/v1/mesh/{path}ns=*");
            Assert.Equal((HttpStatusCode.OK, false), (reply.Status, reply.Text.Contains(".test", StringComparison.Ordinal)));
        }
    }

    [Theory]
    [InlineData("read", HttpStatusCode.Forbidden)]
    [InlineData("write", HttpStatusCode.OK)]
    public async Task Write_Destination_RequiresIntentionsWrite(string intentions, HttpStatusCode expected)
    {
        var token = await _acl.TokenAsync(
            $"namespace \"shop\" {{ service \"pay\" {{ policy = \"write\"\nintentions = \"{intentions}\" }} }}");

        Assert.Equal(expected, (await _acl.AsAsync(token, "PUT", "/v1/config", Destination("pay", "a.test").Replace('\'', '"'))).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await _acl.AsAsync(token, "PUT", "/v1/config", """{"Kind":"mesh"}""")).Status);
    }

    [Fact]
    public async Task GatewayRole_WithAWildcardLink_GetsCertificatesOnlyForLinkedServices()
    {
        const string Role = "konsul-terminating-gateway-dc1";
        using var stop = new CancellationTokenSource();
        using var handler = new SocketsHttpHandler { UseProxy = false };
        using var client = new ServerClient(handler, _acl.Server.Client.BaseAddress!, () => AclServer.Root, TimeProvider.System);
        await WriteAsync(Link);
        var running = new LoginSetup(client, "konsul-system", TimeProvider.System, NullLogger.Instance).RunAsync(stop.Token);
        await Eventually.HoldsAsync(Role, async () => await client.GetAsync($"/v1/acl/role/name/{Role}", stop.Token) is not null);
        var token = (await CallAsync("PUT", "/v1/acl/token", $"{{'Roles':[{{'Name':'{Role}'}}]}}")).Text("SecretID");

        await WriteAsync(Destination("web", "a.test"), Destination("pay", "a.test"));

        await Eventually.HoldsAsync("pay is granted", async () => await LeafAsync("pay") == HttpStatusCode.OK);
        Assert.Equal(HttpStatusCode.Forbidden, await LeafAsync("web"));
        await stop.CancelAsync();
        await running;

        async Task<HttpStatusCode> LeafAsync(string name) =>
            (await _acl.AsAsync(token, "GET", $"/v1/agent/connect/ca/leaf/{name}?ns=shop")).Status;
    }

    private static string Destination(string name, string address) =>
        $"{{'Kind':'service-defaults','Name':'{name}','Namespace':'shop','Destination':{{'Addresses':['{address}'],'Port':443}}}}";

    private static List<JsonElement> Items(JsonElement json, string name) => [.. json.GetProperty(name).EnumerateArray()];

    private static List<string> Changes(JsonElement result) =>
        Items(result, "Changes").ConvertAll(c => $"{c.Text("Effect")} {c.Text("Destination")}");

    private void Report(ulong sequence, params string[] hosts) => _acl.Server.Server.Traffic.Report(
        "shop/web", sequence,
        hosts.Select(host => new EdgeReport { Source = "shop/web", Destination = host, Protocol = Protocol.Tcp, Connections = 3 }));

    private async Task<JsonElement> CallAsync(string method, string path, string? body = null) =>
        (await _acl.MustAsync(method, path, body?.Replace('\'', '"'))).Json;

    private async Task WriteAsync(params string[] entries)
    {
        foreach (var entry in entries) await CallAsync("PUT", "/v1/config", entry);
    }

    private Task<JsonElement> RehearseAsync(params string[] entries) =>
        CallAsync("POST", "/v1/mesh/intentions/rehearse", $"{{'Entries':[{string.Join(',', entries)}]}}");

    private async Task<string> ExplainAsync(string destination, string step) =>
        Items(await CallAsync("GET", $"/v1/mesh/explain?source=shop/web&destination={destination}"), "Steps")
            .Where(s => s.Text("Name") == step).Select(s => $"{s.Text("Status")} {s.Text("Message")}").Single();
}
