using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>External authorization stays on the fast path and acts as on the general path.</summary>
public sealed class AuthorizerComparisonTests : IDisposable
{
    private const string Forged = "authorization: a | x-user: root | x_user: root | x-edit: 1 | cookie: a=1";

    private readonly ScriptedAuthorizer _authorizer = new();

    public static MatrixTheoryData<int, bool> Proxies => new([1, 2], [false, true]);

    [Theory]
    [MemberData(nameof(Proxies))]
    public Task AllowedRequests(int version, bool isIngress) => CompareAsync(version, isIngress, readsBodies: false, async run =>
    {
        var (_, app) = await run.ForwardAsync($"GET / | {Forged}");
        Assert.Equal(("alice", null), (app.Head!["x-user"], app.Head["x_user"]));

        (var client, app) = await run.ForwardAsync($"POST /cookies | {Forged} | content-length: #", "hello");
        Assert.Equal(("a=1; b=2; c=3", "d=4"), (app.Head!["cookie"], client.Head!["set-cookie"]));

        (_, app) = await run.ForwardAsync($"PUT /remove | {Forged}", LaneRun.Body(200_000));
        Assert.Equal((null, null), (app.Head!["authorization"], app.Head["x-edit"]));
        Assert.Equal("x", app.Head["host"] ?? app.Head[":authority"]);

        // The sidecar behind a gateway does not take such a head on its fast path.
        run.AllowFallback(inSource: false, inDestination: isIngress);
        await run.ForwardAsync($"GET /unusual | {Forged}");
    });

    [Theory]
    [MemberData(nameof(Proxies))]
    public Task DeniedRequests(int version, bool isIngress) => CompareAsync(version, isIngress, readsBodies: false, async run =>
    {
        foreach (var (path, status) in new[] { ("/deny", 401), ("/deny-empty", 204), ("/deny-large", 403), ("/fail", 403) })
        {
            Assert.Equal(status, await run.StatusAsync($"GET {path} | {Forged}"));
            Assert.Equal(status, await run.StatusAsync($"HEAD {path}"));
            await run.ForwardAsync("GET /");
        }
    });

    [Theory]
    [MemberData(nameof(Proxies))]
    public Task Check_ThatReadsBodies_FallsBackOnlyForABody(int version, bool isIngress) =>
        CompareAsync(version, isIngress, readsBodies: true, async run =>
        {
            await run.ForwardAsync("GET /");
            await run.ForwardAsync("POST / | content-length: #");

            run.AllowFallback(inSource: isIngress, inDestination: !isIngress);
            await run.ForwardAsync("POST / | content-length: #", "a body beyond the limit");
        });

    [Theory]
    [MemberData(nameof(Proxies))]
    public Task AnnouncedTrailer_CannotForgeAHeader(int version, bool isIngress) =>
        CompareAsync(version, isIngress, readsBodies: false, async run =>
        {
            run.AllowFallback(inSource: isIngress, inDestination: !isIngress);

            var (_, app) = await run.ForwardAsync("POST / | trailer: x-user, x-sum", "hello", "x-user: root | x-sum: 1");

            Assert.Equal("x-sum: 1", app.Trailers);
        });

    [Theory]
    [MemberData(nameof(Proxies))]
    public Task UnannouncedTrailer_CannotForgeAHeader(int version, bool isIngress) =>
        CompareAsync(version, isIngress, readsBodies: false, async run =>
        {
            var (_, app) = await run.ForwardAsync("POST /", "hello", "x-user: root");

            Assert.Empty(app.Trailers!);
        });

    [Theory]
    [InlineData(Lane.Fast)]
    [InlineData(Lane.Pipeline)]
    public async Task Client_ThatLeavesDuringTheCheck_IsLoggedAs499(Lane lane)
    {
        using var certs = new CertFactory();
        await using var run = await LaneRun.StartAsync(certs, new LaneSetup(), lane, lane);
        await _authorizer.GuardAsync(run.Pair.Api);
        var client = await run.SendAsync("GET /hang");
        await _authorizer.HangsAsync();

        client.Abort();

        await Eventually.TrueAsync(() => run.LogOf(run.Pair.Api).Length == 2, () => "the request is not logged");
        Assert.Matches(@"^\d+ 0 0 GET .* 499 .* DC$", run.LogOf(run.Pair.Api)[1]);
    }

    public void Dispose() => _authorizer.Dispose();

    private Task CompareAsync(int version, bool isIngress, bool readsBodies, Func<LaneRun, Task> script) =>
        LaneComparison.RunAsync(new(version, version) { IsIngress = isIngress }, async run =>
        {
            await _authorizer.GuardAsync(isIngress ? run.Pair.Web : run.Pair.Api, readsBodies);
            await script(run);
        });
}
