using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Clients;

/// <summary>The real <c>consul</c> binary as a client, as a proxy, and as the source of a migration.</summary>
public sealed class ConsulCliTests(ConsulCliMesh cli) : IClassFixture<ConsulCliMesh>
{
    private const string SourceToken = "7a26e700-0000-4000-8000-000000000002";
    private const string AppToken = "7a26e700-0000-4000-8000-000000000003";

    [Fact]
    public async Task ServicesRegister_WithSidecar_RegistersBoth()
    {
        cli.WriteFile("shop.hcl", """service { name = "shop" port = 8080 connect { sidecar_service { checks = [{ ttl = "1h" }] } } }""");

        await cli.ConsulAsync("services register shop.hcl");

        Assert.Contains("shop\nshop-sidecar-proxy", await cli.ConsulAsync("catalog services"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Intention_CreateReplaceDelete_Decides()
    {
        await cli.ConsulAsync("intention create -meta owner=me cart stock");
        await cli.ConsulAsync("intention create -replace -deny cart stock");

        Assert.Equal("Denied", await cli.ConsulAsync("intention check cart stock", code: 1));
        await cli.ConsulAsync("intention delete cart stock");
    }

    [Fact]
    public async Task Snapshot_SaveAndRestore_BringsBackTheKeys()
    {
        await cli.CtlAsync("kv set /app/db/host old");
        await cli.ConsulAsync("snapshot save own.snap");
        await cli.ConsulAsync("kv put app/db/host new");

        await cli.ConsulAsync("snapshot restore own.snap");

        Assert.Equal("old", await cli.ConsulAsync("kv get app/db/host"));
    }

    [Fact]
    public async Task KonsulctlLock_LeadingSlash_IsDropped() =>
        Assert.Equal("leader/election/.lock", await cli.CtlAsync("lock /leader/election -- printenv KONSUL_LOCK_KEY"));

    [Fact]
    public async Task ConnectProxy_TcpAndUndeclaredServices_TalkToKonsulProxyInBothDirections()
    {
        await using var app = TcpEcho.Start("hello\n", "bye\n");
        foreach (var service in (string[])["ours", "theirs"])
        {
            cli.WriteFile("tcp.hcl", $"Kind = \"service-defaults\"\nName = \"{service}\"\nProtocol = \"tcp\"");
            await cli.ConsulAsync("config write tcp.hcl");
        }

        await using var site = await FakeApp.SayingAsync("page");
        var (toOurs, toTheirs, toSite) = (FreePorts.Next(), FreePorts.Next(), FreePorts.Next());
        await using var theirs = await StartConsulProxyAsync("theirs", app.Port, "-upstream", $"ours:127.0.0.1:{toOurs}");
        await using var undeclared = await StartConsulProxyAsync("site", site.Port);
        await using var ours = await cli.Mesh.AddSidecarAsync(
            "ours", "ours", app.Port, "--token", ConsulCliMesh.Token, "--upstream", $"theirs:{toTheirs}", "--upstream", $"site:{toSite}");
        using var http = new HttpClient();

        await Eventually.HoldsAsync("consul's proxy reaches ours", () => EchoAsync(toOurs));
        await Eventually.HoldsAsync("our proxy reaches consul's", () => EchoAsync(toTheirs));
        await Eventually.HoldsAsync(
            "HTTP/1.1 reaches the app behind consul's proxy",
            async () => await http.GetStringAsync($"http://127.0.0.1:{toSite}/") == "page");
    }

    [Fact]
    public async Task Migrate_FromARealConsul_CopiesOnceAndKeepsWhatDiffers()
    {
        var port = FreePorts.Next();
        cli.WriteFile("source.hcl", $$"""
            disable_update_check = true
            primary_datacenter = "dc1"
            acl { enabled = true default_policy = "deny" tokens { master = "{{SourceToken}}" } }
            ports { http = {{port}} server = {{FreePorts.Next()}} serf_lan = {{FreePorts.Next()}} serf_wan = -1 dns = -1 grpc = -1 }
            """);
        await using var consul = cli.Start("agent", "-dev", "-bind", "127.0.0.1", "-client", "127.0.0.1", "-config-file", "source.hcl");
        using var source = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
        source.DefaultRequestHeaders.Add("X-Consul-Token", SourceToken);
        await FillAsync(source);
        var migrate = $"migrate --from 127.0.0.1:{port} --from-token {SourceToken}";
        var target = cli.Mesh.Server.Http;

        Assert.Contains("Dry run: 11 to copy", await cli.CtlAsync($"{migrate} --dry-run"), StringComparison.Ordinal);
        Assert.Contains("11 copied, 0 unchanged, 0 not copied", await cli.CtlAsync(migrate), StringComparison.Ordinal);

        var pair = (await target.GetFromJsonAsync<JsonArray>("/v1/kv/moved/binary"))![0]!;
        Assert.Equal(("AP/7", ulong.MaxValue), ((string)pair["Value"]!, (ulong)pair["Flags"]!));
        Assert.Equal("AP/7", await cli.ConsulAsync($"kv get -base64 -token {AppToken} moved/binary"));
        Assert.Equal("Denied", await cli.ConsulAsync("intention check intruder moved", code: 1));

        await cli.ConsulAsync("kv put moved/binary edited");
        var again = await cli.CtlAsync(migrate, code: 1);
        Assert.Matches("key +moved/binary +conflict", again);
        Assert.Contains("0 copied, 10 unchanged, 1 not copied", again, StringComparison.Ordinal);
        Assert.Equal("edited", await target.GetStringAsync("/v1/kv/moved/binary?raw"));
        Assert.Contains("1 copied, 10 unchanged", await cli.CtlAsync($"{migrate} --overwrite"), StringComparison.Ordinal);

        await cli.ConsulAsync($"snapshot save -http-addr 127.0.0.1:{port} -token {SourceToken} consul.snap");
        Assert.Contains("is a Consul snapshot", await cli.ConsulAsync("snapshot restore consul.snap", code: 1), StringComparison.Ordinal);
    }

    /// <summary>Writes ten objects. The management token is the eleventh to copy.</summary>
    private static async Task FillAsync(HttpClient source)
    {
        async Task<string?> SendAsync(HttpMethod method, string path, byte[] body)
        {
            using var request = new HttpRequestMessage(method, path) { Content = new ByteArrayContent(body) };
            using var response = await source.SendAsync(request);
            return response.IsSuccessStatusCode ? null : $"{path}: {await response.Content.ReadAsStringAsync()}";
        }

        // Consul enables its ACL endpoints some time after it has elected a leader.
        Task WriteAsync(string path, string json, HttpMethod? method = null) =>
            Eventually.HoldsAsync($"Consul accepts {json}", () => SendAsync(method ?? HttpMethod.Put, path, Encoding.UTF8.GetBytes(json)));

        await WriteAsync("/v1/acl/policy", """{"Name":"moved","Rules":"key_prefix \"moved/\" { policy = \"read\" }"}""");
        await WriteAsync("/v1/acl/role", """{"Name":"moved","Policies":[{"Name":"moved"}],"ServiceIdentities":[{"ServiceName":"m"}]}""");
        await WriteAsync("/v1/acl/token", $$"""{"SecretID":"{{AppToken}}","Roles":[{"Name":"moved"}],"ExpirationTTL":"1h"}""");
        await WriteAsync("/v1/acl/token/00000000-0000-0000-0000-000000000002", """{"ServiceIdentities":[{"ServiceName":"guest"}]}""");
        await WriteAsync("/v1/config", """{"Kind":"service-defaults","Name":"moved","Protocol":"http"}""");
        await WriteAsync("/v1/config", """{"Kind":"service-resolver","Name":"moved","ConnectTimeout":"3s","Subsets":{"v1":{}}}""");
        await WriteAsync("/v1/config", """{"Kind":"service-splitter","Name":"moved","Splits":[{"Weight":100,"ServiceSubset":"v1"}]}""");
        await WriteAsync(
            "/v1/connect/intentions", """{"SourceName":"intruder","DestinationName":"moved","Action":"deny","Meta":{"a":"b"}}""",
            HttpMethod.Post);
        await WriteAsync("/v1/txn", """[{"KV":{"Verb":"set","Key":"/moved//odd/../"}}]""");
        Assert.Null(await SendAsync(HttpMethod.Put, $"/v1/kv/moved/binary?flags={ulong.MaxValue}", [0, 0xff, 0xfb]));
    }

    private async Task<ProgramProcess> StartConsulProxyAsync(string service, int appPort, params string[] options)
    {
        var inbound = FreePorts.Next();
        await cli.Mesh.Server.PutAsync("/v1/agent/service/register", new
        {
            Name = service,
            Address = "127.0.0.1",
            Port = appPort,
            Connect = new { SidecarService = new { Port = inbound, Check = new { TTL = "1h", Status = "passing" } } },
        });
        return cli.Start(
            ["connect", "proxy", "-service", service, "-service-addr", $"127.0.0.1:{appPort}", "-listen", $"127.0.0.1:{inbound}",
                .. options]);
    }

    /// <returns>Null once the app has greeted and echoed, else what came instead.</returns>
    private static async Task<string?> EchoAsync(int port)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync(IPAddress.Loopback, port, deadline.Token);
            using var reader = new StreamReader(client.GetStream());
            var greeting = await reader.ReadLineAsync(deadline.Token);
            await client.GetStream().WriteAsync("ping\n"u8.ToArray(), deadline.Token);
            var echo = await reader.ReadLineAsync(deadline.Token);
            return (greeting, echo) is ("hello", "ping") ? null : $"got \"{greeting}\" and \"{echo}\"";
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            return e.Message;
        }
    }
}
