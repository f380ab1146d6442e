using System.Net;
using Grpc.Core;
using Konsul.Mesh.Raft.Host.Peers;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Startup;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>A server says that something does not exist only if it knows.</summary>
public sealed class UnloadedStateTests : IDisposable
{
    private const string Token = "5d0c8a0e-3b1f-4c55-8a43-0f2f6f1f7a21";
    private const string Unknown = "9e1b7c52-6d0a-4f7e-b1c3-5a8d2e4f6b90";
    private static readonly JoinToken Join = JoinToken.Create("a-join-token-for-these-tests");

    private readonly HttpClient _client = new(new SocketsHttpHandler { UseProxy = false });

    public void Dispose() => _client.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ServerThatWaitsForItsCluster_AnswersNothingFromItsEmptyState(bool hasAcls)
    {
        await using var cluster = new ThreeServers();
        var bound = new TaskCompletionSource<KonsulServer>();
        Func<ServerSettings, ServerSettings>? change = hasAcls ? Closed : null;
        var starting = cluster.StartAsync(0, change, bound.SetResult);
        var port = (await bound.Task).HttpPort;
        string[] requests =
        [
            "GET /v1/kv/a", "GET /v1/kv/a?stale", "GET /v1/catalog/services?stale", "GET /v1/acl/token/self", "PUT /v1/kv/a",
            "GET /v1/agent/services", "GET /v1/agent/service/web", "GET /v1/agent/members", "GET /v1/secret/data/a", "POST /v3/kv/range",
            "POST /v1/acl/login",
        ];

        var answers = await Task.WhenAll(requests.Select(async request => (request, Status: await SendAsync(port, request, Token))));
        var anonymous = await SendAsync(port, "GET /v1/kv/a?stale", null);
        var probe = await SendAsync(port, "GET /health/live", null);
        await Task.WhenAll(starting, cluster.StartAsync(1, change), cluster.StartAsync(2, change));

        Assert.DoesNotContain(answers, answer => answer.Status < HttpStatusCode.InternalServerError);
        Assert.Equal((HttpStatusCode.InternalServerError, HttpStatusCode.OK), (anonymous, probe));
    }

    [Fact]
    public async Task FollowerThatLacksANewToken_DoesNotDenyIt_AndDeniesUnknownOnesOnceItIsCurrent()
    {
        await using var cluster = new ThreeServers();
        ManualResetEventSlim[] thawed = [new(true), new(true), new(true)];
        await Task.WhenAll(Enumerable.Range(0, 3).Select(i => cluster.StartAsync(i, settings => Closed(settings) with
        {
            TuneLog = log => settings.TuneLog(log with { Storage = log.Storage with { OnSync = _ => thawed[i].Wait() } }),
        })));
        var leader = await cluster.LeaderAsync();
        var behind = (leader + 1) % 3;
        var port = cluster[behind].Server.HttpPort;
        using var channel = GrpcTests.Dial(cluster[behind]);
        await AsRootAsync(cluster[leader], "/v1/catalog/register", """
            {"Node":"n","Address":"127.0.0.1","Service":{"Service":"web","Port":1,"Connect":{"Native":true}}}
            """);
        await cluster.CaughtUpAsync();

        thawed[behind].Reset();
        try
        {
            await AsRootAsync(cluster[leader], "/v1/acl/token", $$"""{"SecretID":"{{Token}}"}""");

            Assert.Equal(HttpStatusCode.InternalServerError, await SendAsync(port, "GET /v1/acl/token/self?stale", Token));
            Assert.Equal(StatusCode.Unavailable, await SignAsync(channel, "web", Token));
            Assert.Equal(StatusCode.Unavailable, await SignAsync(channel, "registered-since", AclServer.Root));
            Assert.Equal(HttpStatusCode.OK, await SendAsync(port, "GET /v1/catalog/services?stale", AclServer.Root));
        }
        finally
        {
            thawed[behind].Set();
        }

        await UntilAsync(port, "GET /v1/acl/token/self", Token, HttpStatusCode.OK);
        await UntilAsync(port, "GET /v1/kv/a", Unknown, HttpStatusCode.Forbidden);
        await Eventually.HoldsAsync(
            "signing is denied", async () => await SignAsync(channel, "web", Unknown) == StatusCode.PermissionDenied);
    }

    [Fact]
    public async Task Secondary_TakesATokenAtOnceThatThePrimaryHasIssued_AndDeniesOnlyWhatThePrimaryLacks()
    {
        var primary = await TestServer.StartAsync(change: Closed);
        await using var secondary = await TestServer.StartAsync(change: s => Closed(TwoDatacenters.SecondaryOf(primary, s)));
        var port = secondary.Server.HttpPort;
        await using (primary)
        {
            await UntilAsync(port, "GET /v1/acl/token/self", AclServer.Root, HttpStatusCode.OK);
            for (var i = 0; i < 10; i++)
            {
                var secret = (await AsRootAsync(primary, "/v1/acl/token", "{}")).Json.Text("SecretID");
                Assert.Equal(HttpStatusCode.OK, await SendAsync(port, "GET /v1/catalog/services", secret));
            }

            var local = (await AsRootAsync(primary, "/v1/acl/token", """{"Local":true}""")).Json.Text("SecretID");
            var wrong = Enumerable.Range(0, 50).Select(i => $"wrong-{i}").Append(local);
            var answers = await Task.WhenAll(wrong.Select(secret => SendAsync(port, "GET /v1/catalog/services", secret)));
            Assert.All(answers, status => Assert.Equal(HttpStatusCode.Forbidden, status));
        }

        Assert.Equal(HttpStatusCode.InternalServerError, await SendAsync(port, "GET /v1/catalog/services", Unknown));
        Assert.Equal(HttpStatusCode.OK, await SendAsync(port, "GET /v1/catalog/services", AclServer.Root));
    }

    private static ServerSettings Closed(ServerSettings settings) =>
        settings with { AclEnabled = true, AclAllowsByDefault = false, ManagementToken = AclServer.Root, JoinToken = Join };

    private static async Task<Reply> AsRootAsync(TestServer server, string path, string body)
    {
        var reply = await server.SendAsync("PUT", path, body, ("X-Consul-Token", AclServer.Root));
        Assert.True(reply.Status == HttpStatusCode.OK, reply.Text);
        return reply;
    }

    private static async Task<StatusCode> SignAsync(ChannelBase channel, string proxy, string token)
    {
        var (client, request) = (new Certificates.CertificatesClient(channel), new SignRequest { ProxyId = proxy, Node = "n" });
        var refusal = await Assert.ThrowsAsync<RpcException>(async () => await client.SignAsync(request, [new("x-consul-token", token)]));
        return refusal.StatusCode;
    }

    private Task UntilAsync(int port, string request, string token, HttpStatusCode status) =>
        Eventually.HoldsAsync($"{request} gets {status}", async () => await SendAsync(port, request, token) == status);

    private async Task<HttpStatusCode> SendAsync(int port, string methodAndPath, string? token)
    {
        var parts = methodAndPath.Split(' ');
        using var request = new HttpRequestMessage(new HttpMethod(parts[0]), $"http://127.0.0.1:{port}{parts[1]}");
        if (token is not null)
            request.Headers.Add("X-Consul-Token", token);
        using var response = await _client.SendAsync(request);
        return response.StatusCode;
    }
}
