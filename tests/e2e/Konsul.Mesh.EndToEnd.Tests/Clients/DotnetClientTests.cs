using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using System.Threading.Channels;
using Konsul.Mesh.Client;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.ServiceDiscovery;

namespace Konsul.Mesh.EndToEnd.Tests.Clients;

/// <summary>Konsul.Mesh.Client against real servers with ACLs.</summary>
public sealed class DotnetClientTests
{
    private const string Root = "7a26e700-0000-4000-8000-000000000001";
    private const string JoinToken = "join-token-of-the-client-tests";

    private static readonly LeaderElectionOptions LongSession = new() { SessionTtl = TimeSpan.FromHours(1), LockDelay = TimeSpan.Zero };

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Providers_FollowChanges_AndKeepTheirDataThroughARestart()
    {
        await using var mesh = await StartAsync();
        var server = mesh.Server;
        using var client = Connect(server, await TokenAsync(server, """
            key_prefix "app/" { policy = "read" }
            service "shop" { policy = "read" }
            node_prefix "" { policy = "read" }
            """));
        await SetAsync(server, "app/Db/Host", "one");
        await SetAsync(server, "app/a%20b%3F%23%25%C3%A4", "escaped");
        await RegisterAsync(server, "shop", 1);
        using var configuration = (ConfigurationRoot)new ConfigurationBuilder().AddKonsul(client, "app").Build();
        await using var services = new ServiceCollection()
            .AddSingleton<IConfiguration>(configuration).AddServiceDiscovery().AddKonsulServiceDiscovery(client).BuildServiceProvider();
        Assert.Equal("one", configuration["db:host"]);
        Assert.Equal("escaped", await client.GetValueAsync("app/a b?#%ä", null, Cancellation));
        Assert.Null(await client.GetValueAsync("app/absent", null, Cancellation));
        await ResolvesAsync(services, 1);

        configuration.GetReloadToken().RegisterChangeCallback(_ => throw new InvalidOperationException("a faulty listener"), null);
        await SetAsync(server, "app/Db/Host", "two");
        await RegisterAsync(server, "shop", 2);
        await RegisterAsync(server, "shop", 3, "critical");
        await Eventually.TrueAsync(() => configuration["Db:Host"] == "two", configuration.GetDebugView);
        await ResolvesAsync(services, 1, 2);

        await server.KillAsync();
        Assert.Null((await Assert.ThrowsAsync<KonsulException>(() => client.GetServiceAsync("shop", null, Cancellation))).StatusCode);
        Assert.Throws<KonsulException>(() => new ConfigurationBuilder().AddKonsul(client, "app").Build());
        using var late = (ConfigurationRoot)new ConfigurationBuilder().AddKonsul(client, "app", optional: true).Build();
        Assert.Equal("two", configuration["Db:Host"]);
        await ResolvesAsync(services, 1, 2);

        await server.StartAgainAsync();
        await RegisterAsync(server, "shop", 1, "critical");
        await ResolvesAsync(services, 2);
        await Eventually.TrueAsync(() => late["Db:Host"] == "two", late.GetDebugView);
        (await server.Http.DeleteAsync("/v1/kv/app/?recurse", Cancellation)).EnsureSuccessStatusCode();
        await Eventually.TrueAsync(() => configuration["Db:Host"] is null, configuration.GetDebugView);

        await SetAsync(server, "secret/key", "hidden");
        await RegisterAsync(server, "bank", 4);
        using var anonymous = Connect(server, "");
        await ForbiddenAsync(() => client.GetValueAsync("secret/key", null, Cancellation));
        await ForbiddenAsync(() => client.GetServiceAsync("bank", null, Cancellation));
        await ForbiddenAsync(() => client.RunAsLeaderAsync("app/leader", (_, _) => Task.CompletedTask, null, Cancellation));
        await ForbiddenAsync(() => Task.FromResult(new ConfigurationBuilder().AddKonsul(client, "secret", optional: true).Build()));
        await ForbiddenAsync(() => Task.FromResult(new ConfigurationBuilder().AddKonsul(anonymous, "secret").Build()));
    }

    [Fact]
    public async Task Secret_FollowsRotation_AndOutlastsAnOutage()
    {
        await using var mesh = await StartAsync();
        var server = mesh.Server;
        var token = await TokenAsync(server, """secret_prefix "apps/shop/" { policy = "read" }""");
        using var client = new KonsulClient(new() { Address = $"{server.Http.BaseAddress}", Token = token, Namespace = "default" });
        await PutSecretAsync("apps/shop/db", """{"password":"one","port":5432,"replicas":[{"host":"a"}]}""");
        using var configuration = (ConfigurationRoot)new ConfigurationBuilder()
            .AddKonsulSecret(client, "apps/shop/db", "Db")
            .AddKonsulSecret(client, "apps/shop/later", optional: true)
            .Build();
        Assert.Equal(("one", "5432", "a"), (configuration["Db:Password"], configuration["Db:Port"], configuration["Db:Replicas:0:Host"]));
        var absent = Assert.Throws<KonsulException>(() => new ConfigurationBuilder().AddKonsulSecret(client, "apps/shop/typo").Build());
        Assert.Equal(HttpStatusCode.NotFound, absent.StatusCode);
        await ForbiddenAsync(
            () => Task.FromResult(new ConfigurationBuilder().AddKonsulSecret(client, "apps/bank", optional: true).Build()));

        // A value that the app sets stays until its own key changes in Konsul.
        (configuration["Db:Password"], configuration["Db:Pool"]) = ("overridden", "5");
        await PutSecretAsync("apps/shop/db", """{"password":"one","port":6432}""");
        await Eventually.TrueAsync(() => configuration["Db:Port"] == "6432", () => "not changed");
        Assert.Equal(("overridden", "5"), (configuration["Db:Password"], configuration["Db:Pool"]));

        await PutSecretAsync("apps/shop/db", """{"password":"two"}""");
        await PutSecretAsync("apps/shop/later", """{"Stripe:Key":"k"}""");
        await Eventually.TrueAsync(() => configuration["Db:Password"] == "two" && configuration["Stripe:Key"] == "k", () => "not rotated");

        await server.KillAsync();
        Assert.Throws<KonsulException>(() => new ConfigurationBuilder().AddKonsulSecret(client, "apps/shop/db").Build());
        Assert.Equal("two", configuration["Db:Password"]);
        await server.StartAgainAsync();
        await PutSecretAsync("apps/shop/db", """{"password":"three"}""");
        await Eventually.TrueAsync(() => configuration["Db:Password"] == "three", () => "not rotated after the outage");

        (await server.Http.DeleteAsync("/v1/secret/data/apps/shop/db", Cancellation)).EnsureSuccessStatusCode();
        await Eventually.TrueAsync(() => configuration["Db:Password"] is null, () => "not deleted");

        async Task PutSecretAsync(string path, string fields)
        {
            using var body = new StringContent($$"""{"data":{{fields}}}""");
            (await server.Http.PostAsync($"/v1/secret/data/{path}", body, Cancellation)).EnsureSuccessStatusCode();
        }
    }

    [Fact]
    public async Task Lookups_SpanDatacenters()
    {
        await using var one = await StartAsync("--join-token", JoinToken);
        await using var two = await StartAsync(
            "--join-token", JoinToken, "--datacenter", "dc2", "--primary-datacenter", "dc1", "--retry-join-wan", one.Server.GrpcAddress);
        await Eventually.HoldsAsync("dc1 forwards to dc2", async () =>
        {
            await one.Server.PutAsync("/v1/kv/where?dc=dc2", 2);
            return true;
        });
        using var client = Connect(one.Server, Root);
        using var remote = new KonsulClient(new() { Address = AddressOf(one.Server), Token = Root, Datacenter = "dc2" });
        await using var nearest = Discovery(client, new() { PreferLocal = true });
        await using var all = Discovery(client, new() { AllDatacenters = true });
        await using var fromThere = Discovery(remote, new() { AllDatacenters = true });
        await RegisterAsync(two.Server, "shop", 2);
        await ResolvesAsync(nearest, 2);
        await RegisterAsync(one.Server, "shop", 1);
        await ResolvesAsync(nearest, 1);
        await ResolvesAsync(all, 1, 2);
        await ResolvesAsync(fromThere, 2, 1);
        await Eventually.HoldsAsync("single reads reach dc2", async () =>
        {
            var instance = Assert.Single(await client.GetServiceAsync("shop", new() { Datacenter = "dc2" }, Cancellation));
            Assert.Equal(("shop-2", "dc2", "127.0.0.1", "v1"), (instance.Id, instance.Datacenter, instance.Address, instance.Tags[0]));
            return await client.GetValueAsync("where", "dc2", Cancellation) == "2";
        });

        await RegisterAsync(two.Server, "shop", 3);
        await ResolvesAsync(all, 1, 2, 3);
        await two.Server.KillAsync();
        await RegisterAsync(one.Server, "shop", 4);
        await ResolvesAsync(all, 1, 4, 2, 3);
    }

    [Fact]
    public async Task Leadership_IsHandedOverOnStop_AndEndsWhenTheKeySessionOrServerIsGone()
    {
        await using var mesh = await StartAsync();
        var server = mesh.Server;
        var token = await TokenAsync(server, """
            key "leader" { policy = "write" }
            session_prefix "" { policy = "write" }
            """);
        var clock = new ManualTimeProvider();
        using var client = Connect(server, token);
        using var clocked = new KonsulClient(
            new() { Address = AddressOf(server), Token = token, TimeProvider = clock, Timeout = TimeSpan.FromHours(1) });
        var terms = Channel.CreateUnbounded<(ulong Fence, CancellationToken Token)>();
        using var stopFirst = new CancellationTokenSource();
        using var stopSecond = new CancellationTokenSource();

        var first = client.RunAsLeaderAsync("leader", LeadAsync, LongSession, stopFirst.Token);
        var one = await NextTermAsync();
        var second = clocked.RunAsLeaderAsync("leader", LeadAsync, LongSession, stopSecond.Token);
        await Eventually.HoldsAsync("both have a session", async () => await SessionsAsync(server) == 2);
        Assert.Equal(0, terms.Reader.Count);
        await stopFirst.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        var two = await NextTermAsync();

        (await server.Http.DeleteAsync("/v1/kv/leader", Cancellation)).EnsureSuccessStatusCode();
        var again = await NextTermAsync();
        Assert.True(two.Token.IsCancellationRequested);
        var key = await server.Http.GetFromJsonAsync<JsonElement>("/v1/kv/leader", Cancellation);
        await server.PutAsync($"/v1/session/destroy/{key[0].GetProperty("Session")}");
        var three = await NextTermAsync();
        Assert.True(again.Token.IsCancellationRequested);

        await server.KillAsync();
        Assert.False(three.Token.IsCancellationRequested);
        clock.Advance(LongSession.SessionTtl);
        await Eventually.TrueAsync(() => three.Token.IsCancellationRequested, () => "still leading");
        await server.StartAgainAsync();
        var four = await NextTermAsync();
        Assert.True(one.Fence < two.Fence && two.Fence < again.Fence && again.Fence < three.Fence && three.Fence < four.Fence);

        await stopSecond.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => second);
        await client.RunAsLeaderAsync("leader", (_, _) => Task.CompletedTask, LongSession, Cancellation);
        await Assert.ThrowsAsync<FormatException>(
            () => client.RunAsLeaderAsync("leader", (_, _) => throw new FormatException(), LongSession, Cancellation));
        Assert.Equal(0, await SessionsAsync(server));

        Task LeadAsync(ulong fence, CancellationToken leadership)
        {
            terms.Writer.TryWrite((fence, leadership));
            return Task.Delay(Timeout.Infinite, leadership);
        }

        async Task<(ulong Fence, CancellationToken Token)> NextTermAsync()
        {
            await clock.AdvanceUntilAsync("a term begins", TimeSpan.FromMilliseconds(200), () => terms.Reader.Count > 0);
            return await terms.Reader.ReadAsync(Cancellation);
        }
    }

    private static async Task<MeshHarness> StartAsync(params string[] options)
    {
        var mesh = await MeshHarness.StartAsync(["--acl-enabled", "--initial-management-token", Root, .. options]);
        mesh.Server.Http.DefaultRequestHeaders.Add("X-Consul-Token", Root);
        return mesh;
    }

    private static string AddressOf(ServerProcess server) => server.Http.BaseAddress!.ToString();

    private static KonsulClient Connect(ServerProcess server, string token) =>
        new(new() { Address = AddressOf(server), Token = token, Timeout = Eventually.DefaultTimeout });

    private static ServiceProvider Discovery(KonsulClient client, LookupOptions options) =>
        new ServiceCollection().AddKonsulServiceDiscovery(client, _ => options).BuildServiceProvider();

    private static async Task<string> TokenAsync(ServerProcess server, string rules)
    {
        var secret = Guid.NewGuid().ToString();
        await server.PutAsync("/v1/acl/policy", new { Name = "app", Rules = rules });
        await server.PutAsync("/v1/acl/token", new { SecretID = secret, Policies = new[] { new { Name = "app" } } });
        return secret;
    }

    private static async Task SetAsync(ServerProcess server, string key, string value) =>
        (await server.Http.PutAsync($"/v1/kv/{key}", new StringContent(value), Cancellation)).EnsureSuccessStatusCode();

    private static async Task<int> SessionsAsync(ServerProcess server) =>
        (await server.Http.GetFromJsonAsync<JsonElement>("/v1/session/list", Cancellation)).GetArrayLength();

    private static Task RegisterAsync(ServerProcess server, string name, int port, string status = "passing") => server.PutAsync(
        "/v1/catalog/register",
        new
        {
            Node = "apps",
            Address = "127.0.0.1",
            Service = new { ID = $"{name}-{port}", Service = name, Port = port, Tags = new[] { "v1" } },
            Check = new { CheckID = $"{name}-{port}", Name = "health", ServiceID = $"{name}-{port}", Status = status },
        });

    private static Task ResolvesAsync(IServiceProvider services, params int[] ports) => Eventually.HoldsAsync(
        $"shop has the ports {string.Join(' ', ports)}",
        async () =>
        {
            var found = await services.GetRequiredService<ServiceEndpointResolver>().GetEndpointsAsync("http://shop", Cancellation);
            return found.Endpoints.Select(e => ((IPEndPoint)e.EndPoint).Port).SequenceEqual(ports) ? null : found.ToString();
        });

    private static async Task ForbiddenAsync(Func<Task> call) =>
        Assert.Equal(HttpStatusCode.Forbidden, (await Assert.ThrowsAsync<KonsulException>(call)).StatusCode);
}
