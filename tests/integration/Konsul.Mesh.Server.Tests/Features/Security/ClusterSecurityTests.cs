using System.Net;
using System.Text;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Raft.Host.Peers;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Startup;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Security;

public sealed class ClusterSecurityTests : IDisposable
{
    private const string Security = "/v1/mesh/security";
    private const string Verdict = "/v1/connect/intentions/check?source=web&destination=api";
    private static readonly (string, string) Root = ("X-Consul-Token", AclServer.Root);
    private static readonly JoinToken Join = JoinToken.Create("a-join-token-for-these-tests");

    private readonly string _directory = TestServer.NewDirectory();

    public void Dispose() => Directory.Delete(Path.GetDirectoryName(_directory)!, recursive: true);

    [Fact]
    public async Task Join_WithoutTheAclOption_EnforcesTheClustersSettings_AndCheckNamesIt()
    {
        await using var cluster = new ThreeServers();
        await Task.WhenAll(Enumerable.Range(0, 3).Select(i => cluster.StartAsync(i, s => Closed(s) with { KeyListPolicy = true })));

        var joined = cluster[await cluster.AddAsync(s => s with { JoinToken = Join })];

        Assert.Equal(HttpStatusCode.Forbidden, (await joined.GetAsync("/v1/snapshot")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await joined.GetAsync("/v1/agent/connect/ca/leaf/api")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await joined.PutAsync("/v1/kv/x", "1")).Status);
        Assert.False(await AllowsCallsAsync(joined));
        Assert.Equal("""{"Acl":"deny","KeyListPolicy":true,"DefaultIntentionPolicy":"deny"}""", await ShowAsync(joined));
        var report = (await joined.SendAsync("GET", "/v1/mesh/check", null, Root)).Json;
        var check = report.GetProperty("Checks").EnumerateArray().Single(c => c.GetProperty("ID").GetString() == "security");
        Assert.Equal("warning", check.GetProperty("Status").GetString());
        Assert.All(check.GetProperty("Findings").EnumerateArray(), f => Assert.Equal("node-3", f.GetProperty("Subject").GetString()));
    }

    [Fact]
    public async Task Join_WhileAStrangerKeepsAsking_NeverShowsOrChangesTheClustersData()
    {
        await using var cluster = new ThreeServers();
        await Task.WhenAll(Enumerable.Range(0, 3).Select(i => cluster.StartAsync(i, Closed)));
        await cluster[0].SendAsync("PUT", "/v1/kv/password", "hunter2", Root);
        using var stop = new CancellationTokenSource();
        List<Task<string>> strangers = [];

        await cluster.AddAsync(s => s with { JoinToken = Join }, bound: server =>
        {
            var key = $"http://127.0.0.1:{server.HttpPort}/v1/kv/password";
            strangers.Add(AskUntilAsync(HttpMethod.Get, $"{key}?raw", stop.Token));
            strangers.Add(AskUntilAsync(HttpMethod.Get, $"{key}?raw&stale", stop.Token));
            strangers.Add(AskUntilAsync(HttpMethod.Get, $"{key}?raw&stale&index=1", stop.Token));
            strangers.Add(AskUntilAsync(HttpMethod.Delete, key, stop.Token));
        });
        await stop.CancelAsync();

        Assert.All(await Task.WhenAll(strangers), seen => Assert.DoesNotContain("hunter2", seen, StringComparison.Ordinal));
        Assert.Equal("hunter2", (await cluster[0].SendAsync("GET", "/v1/kv/password?raw", null, Root)).Text);
    }

    [Fact]
    public async Task Join_WithoutADefaultIntentionPolicy_FollowsAClusterThatAllows()
    {
        await using var cluster = new ThreeServers();
        await cluster.StartAsync();

        var joined = cluster[await cluster.AddAsync(s => s with { DefaultIntention = null })];

        Assert.True(await AllowsCallsAsync(joined));
        Assert.True(await AllowsCallsAsync(cluster[0]));
    }

    [Fact]
    public async Task Restart_OneServerWithAcls_ClosesTheOthers_AndEndsTheirOpenReads()
    {
        await using var cluster = new ThreeServers();
        await Task.WhenAll(Enumerable.Range(0, 3).Select(i => cluster.StartAsync(i, s => s with { JoinToken = Join })));
        var index = (await cluster[0].UntilAsync("/v1/kv/password", _ => true)).Index;
        var waiting = cluster[0].GetAsync($"/v1/kv/password?stale&index={index}");
        await cluster[0].UntilWaitingAsync(1);

        await cluster.StopAsync(2);
        await cluster.StartAsync(2, Closed);

        await Assert.ThrowsAsync<HttpRequestException>(() => waiting);
        await cluster[0].UntilAsync("/v1/snapshot", reply => reply.Status == HttpStatusCode.Forbidden);
    }

    [Fact]
    public async Task Restart_OneServerWithAclsThatAllow_KeepsClientsWithoutTokensWorkingAtTheOthers()
    {
        await using var cluster = new ThreeServers();
        await Task.WhenAll(Enumerable.Range(0, 3).Select(i => cluster.StartAsync(i, s => s with { JoinToken = Join })));

        await cluster.StopAsync(2);
        await cluster.StartAsync(2, s => Closed(s) with { AclAllowsByDefault = true });

        await cluster[0].UntilAsync(Security, reply => reply.Json.GetProperty("Acl").GetString() == "allow");
        await cluster.WriteAsync(0, "/v1/kv/x");
    }

    [Fact]
    public async Task Restart_WithWeakerOptions_ChangesNothing_UntilTheCommand()
    {
        await using (var closed = await StartAsync(Closed))
        {
            var refused = await closed.SendAsync("PUT", $"{Security}?acl=off", null, Root);
            Assert.Equal(HttpStatusCode.Conflict, refused.Status);
            Assert.EndsWith("first restart node-1 without --acl-enabled", refused.Text, StringComparison.Ordinal);
        }

        await using (var weaker = await StartAsync(s => s))
        {
            Assert.Equal(HttpStatusCode.Forbidden, (await weaker.PutAsync($"{Security}?acl=off")).Status);
            Assert.False(await AllowsCallsAsync(weaker));

            await weaker.SendAsync("PUT", $"{Security}?acl=off&default-intention-policy=allow", null, Root);
            Assert.Equal(HttpStatusCode.OK, (await weaker.PutAsync("/v1/kv/x", "1")).Status);
            Assert.True(await AllowsCallsAsync(weaker));
        }

        await using var again = await StartAsync(s => s);
        Assert.Equal("""{"Acl":"off","KeyListPolicy":false,"DefaultIntentionPolicy":"allow"}""", await ShowAsync(again));
    }

    [Fact]
    public async Task Restart_OfTheLastServerThatAskedForAllowWithoutTheOption_Denies()
    {
        await (await StartAsync(s => s)).DisposeAsync();

        await using var server = await StartAsync(s => s with { DefaultIntention = null });

        Assert.False(await AllowsCallsAsync(server));
        Assert.Equal(HttpStatusCode.Conflict, (await server.PutAsync($"{Security}?default-intention-policy=allow")).Status);
    }

    [Fact]
    public async Task Change_TheAclDefaultPolicy_AppliesToTokensInUse()
    {
        await using var server = await StartAsync(s => Closed(s) with { AclAllowsByDefault = true });
        await server.MustPutAsync("/v1/kv/x", "1");

        await server.SendAsync("PUT", $"{Security}?acl=deny", null, Root);

        Assert.Equal(HttpStatusCode.Forbidden, (await server.PutAsync("/v1/kv/x", "2")).Status);
    }

    [Theory]
    [InlineData("", "Name a setting in the query")]
    [InlineData("?acl=on", "Invalid acl: must be one of off, allow, deny")]
    [InlineData("?default-intention-policy=", "Invalid default-intention-policy")]
    public async Task Change_BadQuery_NamesTheCause(string query, string cause)
    {
        await using var server = await StartAsync(s => s);

        var reply = await server.PutAsync(Security + query);

        Assert.Equal(HttpStatusCode.BadRequest, reply.Status);
        Assert.StartsWith(cause, reply.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Restore_ASnapshotFromBeforeTheCommand_WeakensNothing()
    {
        await using var server = await StartAsync(s => s);
        var snapshot = (await server.GetAsync("/v1/snapshot")).Body;
        await server.MustPutAsync($"{Security}?default-intention-policy=deny");

        using var restored = await server.Client.PutAsync("/v1/snapshot", new ByteArrayContent(snapshot), Ct);

        Assert.Equal(HttpStatusCode.OK, restored.StatusCode);
        Assert.False(await AllowsCallsAsync(server));
    }

    [Theory]
    [InlineData(false, HttpStatusCode.Forbidden)]
    [InlineData(true, HttpStatusCode.OK)]
    public async Task Start_OnOlderDataWithTokensWithoutTheAclOption_KeepsAclsUnlessInsecure(bool isInsecure, HttpStatusCode status)
    {
        await using (var old = await StartAsync(Closed))
        {
            await ProposeAsync(old.Server, StoredSecurity.Store.Delete(""));
        }

        await using var server = await StartAsync(s => s with { IsInsecure = isInsecure });

        Assert.Equal(status, (await server.GetAsync("/v1/snapshot")).Status);
    }

    [Fact]
    public async Task Federate_ASecondaryWithoutAcls_DoesNotShowThePrimarysTokens()
    {
        await using var primary = await TestServer.StartAsync(change: Closed);
        await using var secondary = await TestServer.StartAsync(
            change: s => TwoDatacenters.SecondaryOf(primary, s) with { JoinToken = Join });

        await Eventually.HoldsAsync("the token is replicated", () =>
            Task.FromResult(secondary.Server.State.Acl.TokenBySecret(AclServer.Root) is not null));

        Assert.Equal(HttpStatusCode.Forbidden, (await secondary.GetAsync("/v1/snapshot")).Status);
    }

    internal static Task ProposeAsync(KonsulServer server, Command command) =>
        server.Log.ProposeAsync(CommandCodec.Encode(command), Ct).AsTask();

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    private static ServerSettings Closed(ServerSettings settings) =>
        settings with { ManagementToken = AclServer.Root, JoinToken = Join, DefaultIntention = IntentionAction.Deny };

    private static async Task<string> ShowAsync(TestServer server) => (await server.SendAsync("GET", Security, null, Root)).Text.Trim();

    private static async Task<bool> AllowsCallsAsync(TestServer server) =>
        (await server.SendAsync("GET", Verdict, null, Root)).Json.GetProperty("Allowed").GetBoolean();

    /// <returns>The bodies of all successful responses.</returns>
    private static async Task<string> AskUntilAsync(HttpMethod method, string url, CancellationToken stop)
    {
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var seen = new StringBuilder();
        while (!stop.IsCancellationRequested)
        {
            try
            {
                using var response = await client.SendAsync(new HttpRequestMessage(method, url), stop);
                seen.Append(response.IsSuccessStatusCode ? await response.Content.ReadAsStringAsync(stop) : "");
            }
            catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
            {
                // A reset is a refusal too.
            }
        }

        return seen.ToString();
    }

    private Task<TestServer> StartAsync(Func<ServerSettings, ServerSettings> change) =>
        TestServer.StartAsync(directory: _directory, change: change);
}
