using System.Net;
using System.Text.Json.Nodes;
using Grpc.Core;
using Grpc.Net.Client;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Acl;

/// <summary>Blocking queries and streams end, or are filtered again, when their token changes.</summary>
public sealed class AclChangeTests : IAsyncLifetime
{
    private readonly AclServer _acl = new();

    public ValueTask InitializeAsync() => _acl.InitializeAsync();

    public ValueTask DisposeAsync() => _acl.DisposeAsync();

    [Fact]
    public async Task BlockedQuery_TokenDeleted_EndsWithNotFound()
    {
        var (secret, accessor, _) = await _acl.NewTokenAsync("""key_prefix "" { policy = "read" }""");
        var waiting = await BlockAsync(secret, "/v1/kv/marked");

        await _acl.MustAsync("DELETE", $"/v1/acl/token/{accessor}");

        var reply = await waiting;
        Assert.Equal((HttpStatusCode.Forbidden, "ACL not found"), (reply.Status, reply.Text));
    }

    [Fact]
    public async Task BlockedQuery_AnotherTokenComesAndGoes_IsNotWoken()
    {
        var (secret, _, _) = await _acl.NewTokenAsync("""key_prefix "" { policy = "read" }""");
        var (_, other, _) = await _acl.NewTokenAsync("");
        var waiting = await BlockAsync(secret, "/v1/kv/marked");
        var wakeups = _acl.Server.Server.Wakeups;

        await _acl.MustAsync("PUT", "/v1/acl/token", "{}");
        await _acl.MustAsync("DELETE", $"/v1/acl/token/{other}");

        Assert.Equal(wakeups, _acl.Server.Server.Wakeups);
        await _acl.MustAsync("PUT", "/v1/kv/marked", "new");
        await waiting;
    }

    [Fact]
    public async Task BlockedQuery_AnotherPolicyChanges_KeepsWaiting()
    {
        var (secret, _, _) = await _acl.NewTokenAsync("""key_prefix "" { policy = "read" }""");
        var waiting = await BlockAsync(secret, "/v1/kv/marked?raw");

        await _acl.NewTokenAsync("");
        await _acl.MustAsync("PUT", "/v1/kv/marked", "new");

        Assert.Equal("new", (await waiting).Text);
    }

    [Fact]
    public async Task BlockedQuery_TokenLosesItsPolicy_EndsWithRefusal()
    {
        var (secret, accessor, _) = await _acl.NewTokenAsync("""key_prefix "" { policy = "read" }""");
        var waiting = await BlockAsync(secret, "/v1/kv/marked");

        await _acl.MustAsync("PUT", $"/v1/acl/token/{accessor}", "{}");

        Assert.Equal(HttpStatusCode.Forbidden, (await waiting).Status);
    }

    [Fact]
    public async Task BlockedQuery_PolicyTakenBack_EndsWithRefusal()
    {
        var (secret, _, policy) = await _acl.NewTokenAsync("""key_prefix "" { policy = "read" }""");
        var waiting = await BlockAsync(secret, "/v1/kv/marked");

        await _acl.MustAsync("PUT", $"/v1/acl/policy/{policy}", $$"""{"ID":"{{policy}}","Name":"less","Rules":"key \"other\" { policy = \"read\" }"}""");

        Assert.Contains("lacks permission 'key:read' on \"marked\"", (await waiting).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task BlockedList_PolicyNarrowed_IsAnsweredAtOnceWithWhatIsLeft()
    {
        await _acl.MustAsync("PUT", "/v1/kv/other", "x");
        var (secret, _, policy) = await _acl.NewTokenAsync("""key_prefix "" { policy = "read" }""");
        var waiting = await BlockAsync(secret, "/v1/kv/?keys");

        await _acl.MustAsync("PUT", $"/v1/acl/policy/{policy}", $$"""{"ID":"{{policy}}","Name":"less","Rules":"key \"other\" { policy = \"read\" }"}""");

        Assert.Equal("""["other"]""", (await waiting).Text);
    }

    /// <summary>The wait is longer than the client's timeout.</summary>
    [Fact]
    public async Task BlockedLeaf_TokenDeleted_EndsWithNotFound()
    {
        var (secret, accessor, _) = await _acl.NewTokenAsync("""service "marked" { policy = "write" }""");
        var leaf = await _acl.AsAsync(secret, "GET", "/v1/agent/connect/ca/leaf/marked");
        var waiting = _acl.AsAsync(secret, "GET", $"/v1/agent/connect/ca/leaf/marked?index={leaf.Index}&wait=600s");

        await _acl.MustAsync("DELETE", $"/v1/acl/token/{accessor}");

        Assert.Equal("ACL not found", (await waiting).Text);
    }

    /// <summary>Regression: a token deleted between authorization and the start of the wait did not end the query.</summary>
    [Fact]
    public async Task BlockedLeaf_TokenDeletedAsTheWaitBegins_EndsWithNotFound()
    {
        var (all, _, _) = await _acl.NewTokenAsync("""service "marked" { policy = "write" }""");
        var leaf = await _acl.AsAsync(all, "GET", "/v1/agent/connect/ca/leaf/marked");
        for (var i = 0; i < 200; i++)
        {
            var (secret, accessor, _) = await _acl.NewTokenAsync("""service "marked" { policy = "write" }""");
            var waiting = _acl.AsAsync(secret, "GET", $"/v1/agent/connect/ca/leaf/marked?index={leaf.Index}&wait=600s");

            await _acl.MustAsync("DELETE", $"/v1/acl/token/{accessor}");

            Assert.Equal("ACL not found", (await waiting).Text);
        }
    }

    [Fact]
    public async Task EtcdWatch_TokenDeleted_IsCancelled()
    {
        var (secret, accessor, _) = await _acl.NewTokenAsync("""key_prefix "" { policy = "read" }""");
        using var request = new HttpRequestMessage(HttpMethod.Post, "/v3/watch") { Content = new StringContent("""{"create_request":{"key":"bWFya2Vk"}}""") };
        request.Headers.TryAddWithoutValidation("Authorization", secret);
        using var response = await _acl.Server.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        Assert.Contains("\"created\": true", await lines.ReadLineAsync(), StringComparison.Ordinal);

        await _acl.MustAsync("DELETE", $"/v1/acl/token/{accessor}");

        Assert.Contains("etcdserver: permission denied", await lines.ReadLineAsync(), StringComparison.Ordinal);
        Assert.Null(await lines.ReadLineAsync());
    }

    [Fact]
    public async Task DiscoveryStream_TokenDeleted_IsEnded()
    {
        var (secret, accessor, _) = await _acl.NewTokenAsync("""service "marked" { policy = "write" }""");
        using var channel = GrpcTests.Dial(_acl.Server);
        using var call = await OpenAsync(channel, secret, ResourceType.Listener);

        await _acl.MustAsync("DELETE", $"/v1/acl/token/{accessor}");

        var ended = await Assert.ThrowsAsync<RpcException>(async () =>
        {
            while (await call.ResponseStream.MoveNext(CancellationToken.None))
            {
                // Drain messages in flight.
            }
        });
        Assert.Equal((StatusCode.PermissionDenied, "ACL not found"), (ended.StatusCode, ended.Status.Detail));
    }

    [Theory]
    [InlineData("", 0)]
    [InlineData("""service_prefix "db" { policy = "read" }""", 0)]
    [InlineData("""service_prefix "db" { policy = "read" } node_prefix "" { policy = "read" }""", 1)]
    [InlineData("""service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }""", 1)]
    public async Task DiscoveryStream_Upstream_HasTheEndpointsThatTheTokenMayRead(string more, int endpoints)
    {
        await _acl.MustAsync("PUT", "/v1/catalog/register", """
            {"Node":"marked","SkipNodeUpdate":true,
             "Service":{"ID":"db-sidecar-proxy","Service":"db-sidecar-proxy","Kind":"connect-proxy","Port":21000,"Proxy":{"DestinationServiceName":"db"}}}
            """);
        await _acl.MustAsync(
            "PUT", "/v1/agent/service/register", """{"Name":"marked","Port":1,"Connect":{"SidecarService":{"Proxy":{"Upstreams":[{"DestinationName":"db","LocalBindPort":5000}]}}}}""");
        var secret = await _acl.TokenAsync($$"""service "marked" { policy = "write" } {{more}}""");
        using var channel = GrpcTests.Dial(_acl.Server);
        using var call = await OpenAsync(channel, secret, ResourceType.Endpoints);

        var resource = Assert.Single(call.ResponseStream.Current.Resources);

        Assert.Equal(endpoints, Wire.V1.Endpoints.Parser.ParseFrom(resource.Body).Endpoints_.Count);
    }

    /// <summary>The token reads the whole catalog throughout, which does not include intentions.</summary>
    [Fact]
    public async Task DiscoveryStream_RevisionNames_AreOfEntriesThatTheTokenMayRead()
    {
        const string Catalog = """service_prefix "" { policy = "read" intentions = "deny" } node_prefix "" { policy = "read" }""";
        var (secret, _, policy) = await _acl.NewTokenAsync(Rules(intentions: "deny"));
        await _acl.MustAsync("PUT", "/v1/config?revision-name=guarded", """
            {"Kind":"service-intentions","Name":"marked","Sources":[{"Name":"partner","Action":"allow"}]}
            """);
        await _acl.MustAsync(
            "PUT", "/v1/config?revision-name=open", """{"Kind":"service-defaults","Name":"marked","Meta":{"team":"a"}}""");
        using var channel = GrpcTests.Dial(_acl.Server);
        using var call = await OpenAsync(channel, secret, ResourceType.Listener, new RevisionNames());
        await call.RequestStream.WriteAsync(new DeltaRequest { Type = ResourceType.Listener, Nonce = call.ResponseStream.Current.Nonce });

        Assert.Equal(["open"], await NextNamesAsync());
        var wider = new JsonObject { ["ID"] = policy, ["Name"] = "wider", ["Rules"] = Rules(intentions: "read") };
        await _acl.MustAsync("PUT", $"/v1/acl/policy/{policy}", wider.ToJsonString());
        Assert.Equal(["open", "guarded"], await NextNamesAsync());

        static string Rules(string intentions) => $$"""{{Catalog}} service "marked" { policy = "write" intentions = "{{intentions}}" }""";

        async Task<IEnumerable<string>> NextNamesAsync()
        {
            Assert.True(await call.ResponseStream.MoveNext(CancellationToken.None).WaitAsync(Eventually.DefaultTimeout));
            return call.ResponseStream.Current.Revisions.Names;
        }
    }

    [Fact]
    public async Task ConnectedProxy_ItsResources_NeedGlobalReadOrTheProxysPermissions()
    {
        using var channel = GrpcTests.Dial(_acl.Server);
        using var call = await OpenAsync(channel, AclServer.Root, ResourceType.Listener);
        foreach (var (service, shown) in ((string, int)[])
            [
                ("""service "marked" { policy = "read" }""", 0),
                ("""service "marked" { policy = "write" }""", 1),
                ("""service_prefix "" { policy = "read" }""", 1),
            ])
        {
            var token = await _acl.TokenAsync($$"""{{service}} node_prefix "" { policy = "read" }""");

            Assert.Equal(1, (await _acl.AsAsync(token, "GET", "/v1/mesh/proxies")).Json.GetArrayLength());
            Assert.Equal(shown, (await _acl.AsAsync(token, "GET", "/v1/mesh/proxies?proxy=marked-sidecar-proxy")).Json.GetArrayLength());
        }

        var stranger = await _acl.TokenAsync("""key "unrelated" { policy = "read" }""");
        Assert.Contains("X-Konsul-All-Proxies-Hidden", (await _acl.AsAsync(stranger, "GET", "/v1/mesh/proxies")).Headers.Keys);
        Assert.DoesNotContain("X-Konsul-All-Proxies-Hidden", (await _acl.MustAsync("GET", "/v1/mesh/proxies")).Headers.Keys);
    }

    [Fact]
    public async Task Dns_Token_DecidesWhatIsAnswered()
    {
        const int NoName = 3;
        const int Refused = 5;
        Assert.Equal((Refused, 0), await DnsTests.AskAsync(_acl.Server, "marked.service.konsul"));

        var other = await _acl.TokenAsync("""service "other" { policy = "read" }""");
        await _acl.MustAsync("PUT", "/v1/agent/token/dns", $$"""{"Token":"{{other}}"}""");
        Assert.Equal((NoName, 0), await DnsTests.AskAsync(_acl.Server, "marked.service.konsul"));

        var reader = await _acl.TokenAsync("""service_prefix "" { policy = "read" } node "marked" { policy = "read" }""");
        await _acl.MustAsync("PUT", "/v1/agent/token/dns", $$"""{"Token":"{{reader}}"}""");
        Assert.Equal((0, 1), await DnsTests.AskAsync(_acl.Server, "marked.service.konsul"));
        Assert.Equal((0, 1), await DnsTests.AskAsync(_acl.Server, "marked.node.konsul"));
        Assert.Equal((NoName, 0), await DnsTests.AskAsync(_acl.Server, "node-1.node.konsul"));
        Assert.Equal((0, 1), await DnsTests.AskAsync(_acl.Server, "marked.query.konsul"));
    }

    private async Task<Task<Reply>> BlockAsync(string secret, string path)
    {
        var now = await _acl.AsAsync(secret, "GET", path);
        var before = _acl.Server.Server.Waiting;
        var waiting = _acl.AsAsync(secret, "GET", $"{path}{(path.Contains('?', StringComparison.Ordinal) ? '&' : '?')}index={now.Index}&wait=60s");
        await _acl.Server.UntilWaitingAsync(before + 1);
        return waiting;
    }

    private static async Task<AsyncDuplexStreamingCall<DeltaRequest, DeltaResponse>> OpenAsync(
        GrpcChannel channel, string secret, ResourceType type, RevisionNames? revisions = null)
    {
        var call = new Wire.V1.Discovery.DiscoveryClient(channel).StreamDeltas(new Metadata { { "x-consul-token", secret } });
        var node = new ProxyNode { ProxyId = "marked-sidecar-proxy" };
        await call.RequestStream.WriteAsync(new DeltaRequest { Node = node, Type = type, Subscribe = { "*" }, Revisions = revisions });
        Assert.True(await call.ResponseStream.MoveNext(CancellationToken.None));
        return call;
    }
}
