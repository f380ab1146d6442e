using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;

namespace Konsul.Mesh.Proxy.Core.Tests.Resilience;

/// <summary>The app reads a request on a connection that has served others, and closes that connection without a response.</summary>
public sealed class HangUpTests
{
    private static readonly string[] UnsafeRequests =
        ["DELETE /", "DELETE / | content-length: 0", "PUT /", "POST /", "PATCH /", "MKCOL /", "POST / | idempotency-key: 1"];

    public static TheoryData<int, bool, bool, bool> Paths => new()
    {
        { 1, true, false, false },
        { 2, true, false, false },
        { 1, false, false, false },
        { 1, true, true, true },
        { 2, true, true, true },
    };

    [Theory]
    [MemberData(nameof(Paths))]
    public Task UnsafeRequest_ThatTheAppRead_ArrivesOnce(int version, bool usesKmux, bool isIngress, bool isTerminating)
    {
        var setup = new LaneSetup(version, version)
        {
            IsIngress = isIngress,
            IsTerminating = isTerminating,
            UsesRealTime = true,
            AllowsFallbacks = true,
            Options = options => options with { UseKmux = usesKmux },
        };
        return LaneComparison.RunAsync(setup, async run =>
        {
            foreach (var request in UnsafeRequests)
            {
                var client = await HangUpAsync(run, request);

                Assert.Null(await run.TryAcceptAsync(client));
                Assert.Equal(502, client.Head!.Status);
            }
        });
    }

    [Theory]
    [InlineData(1, "GET /", null)]
    [InlineData(2, "GET /", null)]
    [InlineData(1, "DELETE /", "reset")]
    [InlineData(2, "DELETE /", "reset")]
    public Task Request_ThatIsSafeOrMeetsTheRoutesCondition_IsSentAgain(int version, string request, string? condition)
    {
        var setup = new LaneSetup(version, version)
        {
            UsesRealTime = true,
            Options = o => condition is null ? o : o with { Retry = new RetryPolicy { NumRetries = 2, On = [condition] } },
        };
        return LaneComparison.RunAsync(setup, async run =>
        {
            var client = await HangUpAsync(run, request);

            var app = await run.AcceptAsync(client);
            await app.CompleteAsync("");
            app.Send(LaneRun.Ok, "ok");
            await client.CompleteAsync("ok");
        });
    }

    private static async Task<Exchange> HangUpAsync(LaneRun run, string request)
    {
        await run.ForwardAsync("GET /before");
        var client = await run.SendAsync(request);
        var app = await run.AcceptAsync(client);
        await app.CompleteAsync("");
        app.Disconnect();
        return client;
    }
}
