using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Text.RegularExpressions;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Tests;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Tests.Features.Proxies;

/// <summary>Real sidecars on one host without nftables. They use the first of three servers with ACLs; the test asks the last.</summary>
[SupportedOSPlatform("linux")]
public sealed class SharedHostTests : IAsyncLifetime
{
    private const string Check = "/v1/mesh/check";
    private const string OtherUser = "4242";

    private static readonly string OwnUser = UnixUsers.NameOf(FindOwnId());

    private readonly ThreeServers _servers = new();
    private readonly List<RunningProxy> _proxies = [];
    private readonly HttpClient _client = new(new SocketsHttpHandler { UseProxy = false });
    private readonly int _port = FreePorts.Next();
    private FakeApp _app = null!;
    private RunningProxy _api = null!;

    private AclServer Acl => field ??= new AclServer { Server = _servers[2] };

    private string Upstream => $"api:{_port}";

    public async ValueTask InitializeAsync()
    {
        await Task.WhenAll(Enumerable.Range(0, 3).Select(i => _servers.StartAsync(i, s => s with { ManagementToken = AclServer.Root })));
        _app = await FakeApp.StartAsync(http => http.Response.WriteAsync("hello"));
        _api = await StartAsync("api", "--service-port", $"{_app.Port}", "--inbound-addr", "127.0.0.1:0", "--health-addr", "auto");
        await WriteAsync("{'Kind':'service-intentions','Name':'api','Sources':[{'Name':'*','Action':'allow'}]}");
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await Task.WhenAll(_proxies.Select(proxy => proxy.DisposeAsync().AsTask()));
        await _app.DisposeAsync();
        await _servers.DisposeAsync();
    }

    [Fact]
    public async Task AppUser_IsServed_AlsoOverADualStackSocket_AndWarnedOfASharedUser()
    {
        var web = await StartAsync("web", "--app-user", OwnUser, "--upstream", Upstream);
        await web.ReadyAsync();

        // HttpClient connects from an IPv6 socket with a mapped address.
        await CallSucceedsAsync();
        Assert.Equal(HttpStatusCode.OK, (await web.AgentAsync(HttpMethod.Get, "/health")).StatusCode);
        await StartAsync("job", "--app-user", OwnUser);
        await ShowsAsync(Check, $"warning[^}}]*shares the user {OwnUser} with job");
    }

    [Fact]
    public async Task SecondSidecarOfAUser_IsReady_WithoutTheListenerThatRoutesByHost()
    {
        var outbound = FreePorts.Next();
        using var ofFirst = new TcpListener(IPAddress.Parse("127.128.16.146"), outbound);
        ofFirst.Start();

        var second = await StartAsync("web", "--app-user", OtherUser, "--outbound-addr", $"127.0.0.1:{outbound}");

        await second.ReadyAsync();
        Assert.Equal(HttpStatusCode.Forbidden, (await _client.GetAsync($"http://127.0.0.1:{outbound}/")).StatusCode);
    }

    [Fact]
    public async Task OtherUser_IsRefusedOnEveryLocalPort_AndToldWhy()
    {
        var outbound = FreePorts.Next();
        var web = await StartAsync("web", "--app-user", OtherUser, "--upstream", Upstream, "--outbound-addr", $"127.0.0.1:{outbound}");
        await web.ReadyAsync();

        var upload = new ByteArrayContent(new byte[200_000]);
        HttpResponseMessage[] responses =
        [
            await _client.PostAsync($"http://127.0.0.1:{_port}/", upload),
            await _client.GetAsync($"http://127.128.16.146:{_port}/"),
            await _client.GetAsync($"http://127.0.0.1:{outbound}/"),
            await web.AgentAsync(HttpMethod.Get, "/v1/catalog/services"),
        ];
        using var tcp = new TcpClient();
        await tcp.ConnectAsync(IPAddress.Loopback, _port);
        await tcp.GetStream().WriteAsync("PING\r\n"u8.ToArray());

        await Assert.ThrowsAsync<IOException>(() => tcp.GetStream().ReadExactlyAsync(new byte[1]).AsTask());
        foreach (var response in responses)
        {
            Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
            Assert.Contains($"sidecar of web, which serves only the user {OtherUser}", await response.Content.ReadAsStringAsync());
        }

        await web.MetricsWithAsync("konsul_proxy_authz_other_users_total 5");
    }

    [Fact]
    public async Task Upstream_WhosePortANeighborHas_IsNotReady_AndItsOwnerIsNamed()
    {
        var first = await StartAsync("result", "--upstream", Upstream);
        await first.ReadyAsync();

        var second = await StartAsync("reviews", "--upstream", Upstream);

        string[] owners = [$"by a process of the user {OwnUser}", $"sidecar of result has an upstream on port {_port} too"];
        await ShowsAsync(Check, owners);
        await ShowsAsync("/v1/mesh/explain?source=reviews&destination=api", owners);
        using var ready = await second.AdminAsync("/ready");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, ready.StatusCode);
        Assert.Contains($"cannot bind 127.0.0.1:{_port}", await ready.Content.ReadAsStringAsync());
        await first.StopAsync();
        await second.ReadyAsync();
    }

    [Fact]
    public async Task Worker_CallsOthers_ButIsNoEndpointOfCallersOrMeshGateways()
    {
        var worker = await StartAsync("worker", "--upstream", Upstream);
        var gateway = await RunningProxy.StartVerbAsync(
            "gateway", [.. Connection("border"), "--kind", "mesh", "--listen", $"127.0.0.1:{FreePorts.Next()}"]);
        _proxies.Add(gateway);
        await Task.WhenAll(worker.ReadyAsync(), gateway.ReadyAsync());

        await CallSucceedsAsync();
        await ShowsAsync(Check, "^(?!.*\"Subject\":\"worker)");
        Assert.Null(worker.Port("inbound"));
        Assert.DoesNotContain("cluster=\"worker", await gateway.MetricsWithAsync("cluster=\"api"));

        await StartAsync("web", "--upstream", $"worker:{FreePorts.Next()}");
        await ShowsAsync(Check, "error[^}]*worker has no endpoint: its sidecars have no service port");
    }

    [Fact]
    public async Task Targets_HaveEveryProxyThatTheTokenMayRead_AlsoOneThatHasDied()
    {
        const string Dead = """
            {"Node":"n9","Address":"192.0.2.9","Service":{"Service":"old-proxy","Kind":"connect-proxy","Port":1,
             "Meta":{"konsul-metrics-address":"192.0.2.9:21300"},"Proxy":{"DestinationServiceName":"old"}}}
            """;
        await Acl.MustAsync("PUT", "/v1/catalog/register", Dead);
        await Acl.MustAsync("PUT", "/v1/agent/service/register", """{"Name":"own","Port":1,"Connect":{"SidecarService":{"Port":0}}}""");
        var registeredByHand = await RunningProxy.StartAsync(
            "--server", $"127.0.0.1:{_servers[0].Server.GrpcPort}", "--token", AclServer.Root, "--sidecar-for", "own");
        _proxies.Add(registeredByHand);
        var reader = await Acl.TokenAsync("""service "api" { policy = "read" } node_prefix "" { policy = "read" }""");

        var address = $"127.0.0.1:{_api.Port("health")}";
        await ShowsAsync("/v1/mesh/targets", address, "192.0.2.9:21300", $"127.0.0.1:{registeredByHand.Port("admin")}", "(https.*){3}");
        Assert.InRange(_api.Port("health")!.Value, 21256, 21511);
        Assert.Contains("konsul_build_info", await _client.GetStringAsync($"http://{address}/metrics"));
        var seen = (await Acl.AsAsync(reader, "GET", "/v1/mesh/targets")).Json.EnumerateArray().Select(each => each.GetProperty("labels"));
        Assert.Equal(["api"], seen.Where(labels => labels.Text("job") == "konsul-proxy").Select(l => l.Text("__meta_konsul_service")));
        Assert.Equal(HttpStatusCode.Forbidden, (await Acl.AsAsync(await Acl.TokenAsync(""), "GET", "/v1/mesh/targets")).Status);
    }

    [Fact]
    public async Task RateLimits_ComeFromAnotherServersProxy_AndTheirKeysOnlyWithWriteAccess()
    {
        await WriteAsync("{'Kind':'service-defaults','Name':'api','Protocol':'http'}");
        await WriteAsync("{'Kind':'rate-limit','Name':'api','Limits':[{'Name':'each','Limit':1,'Window':'1h','Key':['source-service']}]}");
        await (await StartAsync("web", "--upstream", Upstream)).ReadyAsync();
        await Eventually.HoldsAsync("a call is limited", async () =>
            (await _client.GetAsync($"http://127.0.0.1:{_port}/")).StatusCode == HttpStatusCode.TooManyRequests);
        var reader = await Acl.TokenAsync("""service "api" { policy = "read" } node_prefix "" { policy = "read" }""");
        var stranger = await Acl.TokenAsync("""service "web" { policy = "read" } node_prefix "" { policy = "read" }""");

        await ShowsAsync("/v1/mesh/ratelimits", """^\[\{"ProxyID":"api[^]]*"Limited":[1-9].*"Key":\["web"\]""", "^(?!.*web-)");
        Assert.Matches("\"Limit\":\"each\".*\"Top\":\\[\\]", (await Acl.AsAsync(reader, "GET", "/v1/mesh/ratelimits?service=api")).Text);
        Assert.Equal("[]", (await Acl.AsAsync(stranger, "GET", "/v1/mesh/ratelimits")).Text);
    }

    [Fact]
    public async Task Proxies_ShowTheirToken_OnlyToAReaderOfAcls()
    {
        var accessor = (await Acl.MustAsync("GET", "/v1/acl/token/self")).Json.Text("AccessorID");
        var reader = await Acl.TokenAsync("""service "api" { policy = "read" } node_prefix "" { policy = "read" }""");

        await ShowsAsync("/v1/mesh/proxies", $"\"TokenAccessor\":\"{accessor}\"");

        Assert.Contains("\"TokenAccessor\":\"\"", (await Acl.AsAsync(reader, "GET", "/v1/mesh/proxies")).Text);
    }

    [Fact]
    public async Task Suggest_KeepsADeclaredUpstreamWithoutCalls_AndRehearsalNamesIt()
    {
        await (await StartAsync("monthly", "--upstream", Upstream)).ReadyAsync();

        var suggested = (await Acl.MustAsync("GET", "/v1/mesh/intentions/suggest")).Json;
        var rehearsed = await Acl.MustAsync("POST", "/v1/mesh/intentions/rehearse", """{"Delete":["api"],"DefaultPolicy":"deny"}""");

        var entry = Assert.Single(suggested.GetProperty("Entries").EnumerateArray());
        var source = Assert.Single(entry.GetProperty("Sources").EnumerateArray());
        Assert.Equal(("monthly", "allow"), (source.Text("Name"), source.Text("Action")));
        Assert.Contains("monthly => api had no calls", suggested.GetProperty("Notes")[0].GetString());
        Assert.Contains("monthly => api had no calls, but is a declared upstream, and would be denied", rehearsed.Text);
    }

    private static uint FindOwnId()
    {
        var ids = File.ReadLines("/proc/self/status").Single(line => line.StartsWith("Uid:", StringComparison.Ordinal));
        return uint.Parse(ids.Split('\t')[1], CultureInfo.InvariantCulture);
    }

    private string[] Connection(string service) =>
        ["--server", $"127.0.0.1:{_servers[0].Server.GrpcPort}", "--token", AclServer.Root, "--service", service, "--drain-timeout=200ms"];

    private async Task<RunningProxy> StartAsync(string service, params string[] options)
    {
        string[] outbound = options.Contains("--outbound-addr") ? [] : ["--outbound-addr", "127.0.0.1:0"];
        var proxy = await RunningProxy.StartVerbAsync("sidecar", [.. Connection(service), .. outbound, .. options]);
        _proxies.Add(proxy);
        return proxy;
    }

    private Task WriteAsync(string entry) => Acl.MustAsync("PUT", "/v1/config", entry.Replace('\'', '"'));

    private Task CallSucceedsAsync() => Eventually.HoldsAsync(
        "a call succeeds", async () => (await _client.GetAsync($"http://127.0.0.1:{_port}/")).IsSuccessStatusCode);

    private Task ShowsAsync(string path, params string[] patterns) => Eventually.HoldsAsync($"{path} shows {patterns[0]}", async () =>
    {
        var text = (await Acl.MustAsync("GET", path)).Text;
        return patterns.All(pattern => Regex.IsMatch(text, pattern)) ? null : text;
    });
}
