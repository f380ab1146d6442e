using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Server.Features.Audit;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Audit;

public sealed class HttpAuditTests(AuditServer audit) : IClassFixture<AuditServer>
{
    [Fact]
    public async Task Put_Key_RecordsActorSourceAndResourceButNoSecret()
    {
        var accessor = (await audit.MustAsync("GET", "/v1/acl/token/self")).Json.GetProperty("AccessorID").GetString();

        var line = await audit.RecordOfAsync("PUT", $"/v1/kv/app/a%22b?token={AuditServer.Root}", "hunter2", token: "");

        Assert.Equal(
            (accessor, "127.0.0.1", "PUT", "/v1/kv/app/a\"b", "success", "200", "True", "node-1"),
            (line["actor.accessor"], line["source.address"], line["method"], line["path"], line["result"], line["status"], line["changed"],
                line["server"]));
        Assert.Equal(["key:app/a\"b"], line.Resources);
        Assert.DoesNotMatch($"hunter2|{AuditServer.Root}", await File.ReadAllTextAsync(audit.LogPath));
    }

    [Theory]
    [InlineData("PUT", "/v1/catalog/register", """{"Node":"n","Address":"10.0.0.1","Service":{"Service":"s"}}""", "node:n", "service:s")]
    [InlineData("PUT", "/v1/config", """{"Kind":"proxy-defaults","Name":"global"}""", "config:proxy-defaults/global")]
    [InlineData("POST", "/v1/connect/intentions", """{"SourceName":"a","DestinationName":"b","Action":"deny"}""", "intention:a => b")]
    [InlineData("POST", "/v1/mesh/apply", """{"Entries":[{"Kind":"service-resolver","Name":"a"}],"Delete":["service-router/b"]}""",
        "config:service-resolver/a", "config:service-router/b")]
    [InlineData("PUT", "/v1/acl/policy", """{"Name":"readers","Rules":"{}"}""", "policy-name:readers")]
    [InlineData("PUT", "/v1/txn", """[{"KV":{"Verb":"set","Key":"a"}},{"KV":{"Verb":"delete-tree","Key":"b/"}}]""",
        "key:a", "key_prefix:b/")]
    [InlineData("POST", "/v3/kv/put", """{"key":"ZXRjZA=="}""", "key:etcd")]
    public async Task Write_ResourceInTheBody_IsNamed(string method, string path, string body, params string[] resources)
    {
        var line = await audit.RecordOfAsync(method, path, body);

        Assert.Equal("success", line["result"]);
        Assert.Superset(resources.ToHashSet(), line.Resources.ToHashSet());
    }

    [Theory]
    [InlineData("GET", "/v1/kv/a", null, "403", "read key:a")]
    [InlineData("PUT", "/v1/txn", """[{"KV":{"Verb":"set","Key":"a"}}]""", "409", "write key:a")]
    [InlineData("POST", "/v3/kv/range", """{"key":"YQ=="}""", "403", "read key:a")]
    [InlineData("GET", "/v1/snapshot", null, "403", "write acl")]
    [InlineData("GET", "/v1/internal/federation/records", null, "403", null)]
    public async Task Request_WithoutPermission_IsRecordedAsDenied(string method, string path, string? body, string status, string? missing)
    {
        var line = await audit.RecordOfAsync(method, path, body, token: "");

        Assert.Equal(("denied", status, missing), (line["result"], line["status"], line["missing_permission"]));
    }

    [Fact]
    public async Task Token_InHeaderPathOrResponse_IsNeverRecorded()
    {
        var trace = AuditServer.NewTrace();
        var token = (await audit.MustAsync("PUT", "/v1/acl/token", "{}", trace)).Json;
        var (accessor, secret) = (token.GetProperty("AccessorID").GetString(), token.GetProperty("SecretID").GetString()!);
        var created = audit.Lines(trace);

        var mistaken = await audit.RecordOfAsync("GET", $"/v1/acl/token/{secret}");
        var legacy = await audit.RecordOfAsync("GET", $"/v1/acl/info/{secret}");
        var deleted = await audit.RecordOfAsync("DELETE", $"/v1/acl/token/{accessor}");
        var invalid = await audit.RecordOfAsync("GET", "/v1/kv/a", token: secret);

        Assert.Equal(["started", "success"], created.Select(l => l["result"]));
        Assert.Equal(created[0]["id"], created[1]["id"]);
        Assert.Equal([$"token:{accessor}"], created[1].Resources);
        Assert.Equal(
            ("/v1/acl/token/<redacted>", "/v1/acl/info/<redacted>", $"/v1/acl/token/{accessor}"),
            (mistaken["path"], legacy["path"], deleted["path"]));
        Assert.Equal(("denied", "True"), (invalid["result"], invalid["actor.invalid_token"]));
        Assert.DoesNotContain(secret, await File.ReadAllTextAsync(audit.LogPath), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Heartbeat_IsRecordedOnlyWhenItChangesSomething()
    {
        await audit.MustAsync("PUT", "/v1/agent/check/register", """{"Name":"beat","TTL":"1h","Status":"passing"}""");
        await audit.MustAsync("PUT", "/v1/agent/check/pass/beat");
        var session = (await audit.MustAsync("PUT", "/v1/session/create", """{"TTL":"1h"}""")).Json.GetProperty("ID").GetString();
        var quiet = AuditServer.NewTrace();

        await audit.MustAsync("PUT", "/v1/agent/check/pass/beat", trace: quiet);
        await audit.MustAsync("PUT", $"/v1/session/renew/{session}", trace: quiet);
        await audit.MustAsync("GET", "/v1/catalog/nodes", trace: quiet);
        var change = await audit.RecordOfAsync("PUT", "/v1/agent/check/fail/beat");

        Assert.Empty(audit.Lines(quiet));
        Assert.Contains("check:beat", change.Resources);
    }

    [Fact]
    public async Task BlockingRead_Unchanged_IsRecordedOncePerCaller()
    {
        var body = """{"Policies":[{"Name":"global-management"}]}""";
        var other = (await audit.MustAsync("PUT", "/v1/acl/token", body)).Json.GetProperty("SecretID").GetString()!;
        var path = $"/v1/acl/tokens?index={(await audit.MustAsync("GET", "/v1/acl/tokens")).Index}&wait=1ms";
        var trace = AuditServer.NewTrace();

        foreach (var token in new[] { AuditServer.Root, other, AuditServer.Root, other })
            Assert.Equal(HttpStatusCode.OK, (await audit.SendAsync("GET", path, token: token, trace: trace)).Status);

        Assert.Equal([1, 1], audit.Lines(trace).GroupBy(l => l["actor.accessor"]).Select(g => g.Count()));
    }

    [Fact]
    public async Task Request_ForAnotherDatacenter_NamesItAndTheActor()
    {
        var line = await audit.RecordOfAsync("PUT", "/v1/kv/a?dc=dc9");

        Assert.Equal(("dc9", "failed"), (line["forwarded_to"], line["result"]));
        Assert.NotNull(line["actor.accessor"]);
    }

    [Fact]
    public async Task Request_OnTheUnixSocketFromAnAgent_NamesBoth()
    {
        using var handler = new SocketsHttpHandler { UseProxy = false };
        handler.ConnectCallback = async (_, cancellation) =>
        {
            var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(audit.SocketPath), cancellation);
            return new NetworkStream(socket, ownsSocket: true);
        };
        using var client = new HttpClient(handler);
        var trace = AuditServer.NewTrace();
        client.DefaultRequestHeaders.Add("X-B3-TraceId", trace);
        client.DefaultRequestHeaders.Add("X-Konsul-Agent", "worker-1");

        (await client.DeleteAsync(new Uri("http://localhost/v1/kv/a"))).Dispose();

        var line = await audit.ResultAsync(trace);
        Assert.Equal(("unix", "worker-1"), (line["source.address"], line["source.agent"]));
    }

    [Fact]
    public async Task Log_Unwritable_RefusesSensitiveRequestsOnlyAndRecovers()
    {
        await audit.WhileUnwritableAsync(async () =>
        {
            foreach (var (method, path) in new[]
            {
                ("PUT", "/v1/acl/role"), ("GET", "/v1/acl/token/self"), ("POST", "/v1/acl/login"), ("GET", "/v1/snapshot"),
                ("PUT", "/v1/snapshot"), ("GET", "/v1/acl/tokens?dc=dc9"),
            })
            {
                var reply = await audit.SendAsync(method, path, method == "GET" ? null : """{"Name":"unaudited"}""");
                Assert.Equal(HttpStatusCode.ServiceUnavailable, reply.Status);
                Assert.StartsWith("The audit log cannot be written", reply.Text, StringComparison.Ordinal);
            }

            await audit.MustAsync("PUT", "/v1/kv/meanwhile", "1");
            await audit.MustAsync("GET", "/v1/agent/connect/ca/leaf/web");
            Assert.Matches("konsul_audit_records_total{result=\"dropped\"} [1-9]", (await audit.MustAsync("GET", "/metrics")).Text);
        });

        await Eventually.HoldsAsync(
            "it notices without a request to record",
            async () => (await audit.MustAsync("GET", "/metrics")).Text.Contains("konsul_server_audit_failing 0"));
        await Eventually.HoldsAsync("the log recovers", async () => (await audit.SendAsync("GET", "/v1/acl/roles")).Text == "[]");
        Assert.Matches("\"dropped\":[1-9]", await File.ReadAllTextAsync(audit.LogPath));
    }

    /// <summary>A route joins the quiet ones only by a change here too.</summary>
    [Fact]
    public async Task Routes_EveryWrite_IsRecordedOrKnownToBeQuiet()
    {
        await using var own = new AuditServer();
        await own.InitializeAsync();
        var writes = own.Server.Server.Api.Routes.SelectMany(r => r.Methods.Keys.Select(m => (Route: r, Method: m)))
            .Where(w => w.Method is not ("GET" or "LIST")).ToLookup(w => AuditPolicy.IsRecorded(w.Route, w.Method));

        Assert.Equal(
            [
                "/v1/agent/check/fail/", "/v1/agent/check/pass/", "/v1/agent/check/update/", "/v1/agent/check/warn/",
                "/v1/agent/connect/authorize", "/v1/coordinate/update", "/v1/discovery-chain/", "/v1/internal/acl/authorize",
                "/v1/internal/agent/dns", "/v1/internal/agent/sync", "/v1/internal/federation/dns", "/v1/internal/federation/greet",
                "/v1/internal/federation/query", "/v1/internal/federation/rollout-forecast", "/v1/internal/federation/rollout-sample",
                "/v1/internal/federation/status", "/v1/internal/federation/tokens", "/v1/internal/federation/trust",
                "/v1/mesh/intentions/rehearse", "/v1/session/renew/", "/v3/kv/lease/leases", "/v3/kv/lease/timetolive", "/v3/kv/range",
                "/v3/lease/keepalive", "/v3/lease/leases", "/v3/lease/timetolive", "/v3/watch",
            ],
            writes[false].Select(w => w.Route.Pattern).Order(StringComparer.Ordinal));
        var sent = new List<(string Trace, string Method, string Pattern)>();
        foreach (var (route, method) in writes[true])
        {
            // These two would stop the server or have it dial out, so they are sent without a token.
            var token = route.Pattern is "/v1/agent/leave" or "/v1/agent/join/" ? "" : AuditServer.Root;
            sent.Add((AuditServer.NewTrace(), method, route.Pattern));
            await own.SendAsync(method, route.IsPrefix ? $"{route.Pattern}x" : route.Pattern, "?", token, sent[^1].Trace);
        }

        Assert.NotEmpty(sent);
        foreach (var (trace, method, pattern) in sent)
        {
            var line = await own.ResultAsync(trace);
            Assert.StartsWith($"{method} {pattern}", $"{line["method"]} {line["path"]}", StringComparison.Ordinal);
        }
    }
}
