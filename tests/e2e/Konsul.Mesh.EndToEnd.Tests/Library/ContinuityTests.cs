using System.Net;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.EndToEnd.Tests.Library;

/// <summary>Calls to and from the library go on while the root is rotated, and while there is no server.</summary>
public sealed class ContinuityTests
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    [Fact]
    public async Task RootRotation_UnderLoad_NoCallFailsAndOnlyTheNewRootIsLeft()
    {
        Assert.SkipUnless(OpenSslClient.IsInstalled, "openssl is not installed");
        await using var mesh = await MixedMesh.StartAsync(RootRotationTests.ShortTimes);
        var server = mesh.Harness.Server.Http;
        await AssertIntentionsHoldAsync(mesh);

        await AssertNoCallFailsAsync(mesh, async () =>
        {
            var root = await RootRotationTests.CtlRotateAsync(server.BaseAddress!);
            await RootRotationTests.UntilOnlyAsync(server, root);
        });

        // OpenSSL has a leaf under the new root, and trusts no other.
        var response = await OpenSslClient.GetAsync(mesh.InboundPort, await OpenSslClient.LeafAsync(mesh.Harness, "side-web"));
        Assert.Contains("Verify return code: 0 (ok)", response, StringComparison.Ordinal);
        Assert.Contains("HTTP/1.1 200 OK", response, StringComparison.Ordinal);

        // This service has never known the old root, and the caller has no connection to it yet.
        await mesh.Harness.AddLibraryAsync("late", MixedMesh.RespondAsync);
        using var late = mesh.Library("lib-web").CreateClient("late");
        await Eventually.HoldsAsync("lib-web reaches a new service", async () => await late.GetStringAsync("/") == "hello");
    }

    [Fact]
    public async Task ServerKilled_UnderLoad_NoCallFailsAndChangesArriveAfterItsReturn()
    {
        await using var mesh = await MixedMesh.StartAsync();
        var server = mesh.Harness.Server;

        await AssertNoCallFailsAsync(mesh, server.KillAsync, () => AssertIntentionsHoldAsync(mesh), server.StartAgainAsync);

        await AssertChangesArriveAsync(mesh);
    }

    [Fact]
    public async Task Restart_WithoutAServer_ServesAndCallsFromTheCache()
    {
        await using var mesh = await MixedMesh.StartAsync();

        // Lib-web has called nothing yet, so it needs its whole directory from the cache.
        await mesh.Harness.Server.KillAsync();
        await Task.WhenAll(mesh.StopLibraryAsync("lib-web"), mesh.StopLibraryAsync("lib-api"));
        await mesh.StartLibraryAsync("lib-api");
        await mesh.StartLibraryAsync("lib-web");

        await AssertIntentionsHoldAsync(mesh);
        await AssertNoCallFailsAsync(mesh, mesh.Harness.Server.StartAgainAsync);
        await AssertChangesArriveAsync(mesh);
    }

    [Fact]
    public async Task Start_WithoutAServerOrACache_StaysUnreadyAndServesNothingUntilOneReturns()
    {
        await using var mesh = await MixedMesh.StartAsync();
        var healthPort = FreePorts.Next();
        var inboundPort = FreePorts.Next();
        var settings = mesh.Harness.LibrarySettings(
            "late", ("HealthAddr", $"127.0.0.1:{healthPort}"), ("InboundAddr", $"127.0.0.1:{inboundPort}"));
        var served = 0;
        await mesh.Harness.Server.KillAsync();

        await using var app = await LibraryApp.StartAsync(settings, http =>
        {
            Interlocked.Increment(ref served);
            return MixedMesh.RespondAsync(http);
        });

        using var plain = new HttpClient { Timeout = TimeSpan.FromSeconds(2) };
        Assert.NotNull(await Record.ExceptionAsync(() => plain.GetAsync($"http://127.0.0.1:{inboundPort}/")));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await ReadinessAsync());

        await mesh.Harness.Server.StartAgainAsync();
        await Eventually.HoldsAsync("the app is ready", async () => await ReadinessAsync() == HttpStatusCode.OK);
        Assert.Equal(0, served);
        using var late = mesh.Library("lib-web").CreateClient("late");
        await Eventually.HoldsAsync("lib-web reaches it", async () => await late.GetStringAsync("/") == "hello");

        async Task<HttpStatusCode> ReadinessAsync()
        {
            using var probe = new HttpClient();
            using var response = await probe.GetAsync($"http://127.0.0.1:{healthPort}/ready");
            return response.StatusCode;
        }
    }

    /// <summary>Keeps every path under load, and waits for more calls on each before the first step and after every step.</summary>
    private static async Task AssertNoCallFailsAsync(MixedMesh mesh, params Func<Task>[] steps)
    {
        var loads = mesh.Clients.ToDictionary(path => path.Key, path => new Load(path.Value, pause: Pause));
        try
        {
            await MoreCallsAsync();
            foreach (var step in steps)
            {
                await step();
                await MoreCallsAsync();
            }
        }
        finally
        {
            await Task.WhenAll(loads.Values.Select(load => load.DisposeAsync().AsTask()));
        }

        Assert.Empty(loads.SelectMany(load => load.Value.Failures.Take(3).Select(failure => $"{load.Key}: {failure}")).ToList());
        TestContext.Current.TestOutputHelper?.WriteLine($"{loads.Values.Sum(load => load.Total)} calls, none failed");

        Task MoreCallsAsync() => Task.WhenAll(loads.Select(path =>
        {
            var wanted = path.Value.Total + 100;
            return Eventually.TrueAsync(() => path.Value.Total >= wanted || path.Value.Failures.Count > 0, () => path.Key);
        }));
    }

    private static async Task AssertIntentionsHoldAsync(MixedMesh mesh)
    {
        foreach (var (caller, service) in mesh.Clients.Keys)
        {
            var allowed = await mesh.StatusAsync(caller, service);
            var denied = await mesh.StatusAsync(caller, service, "/admin");
            Assert.Equal((caller, service, 200, 403), (caller, service, allowed, denied));
        }
    }

    /// <summary>One change concerns the library as a destination, and the other as a caller.</summary>
    private static async Task AssertChangesArriveAsync(MixedMesh mesh)
    {
        var server = mesh.Harness.Server;
        var denial = new { Name = "side-web", Action = "deny" };
        await server.PutAsync("/v1/config", new { Kind = "service-intentions", Name = "lib-api", Sources = new[] { denial } });
        var rewrite = new { Match = new { HTTP = new { PathPrefix = "/" } }, Destination = new { PrefixRewrite = "/fail" } };
        await server.PutAsync("/v1/config", new { Kind = "service-router", Name = "side-api", Routes = new[] { rewrite } });

        await Eventually.HoldsAsync("lib-api has the intention", async () => await mesh.StatusAsync("side-web", "lib-api") == 403);
        await Eventually.HoldsAsync("lib-web has the route", async () => await mesh.StatusAsync("lib-web", "side-api") == 500);
    }
}
