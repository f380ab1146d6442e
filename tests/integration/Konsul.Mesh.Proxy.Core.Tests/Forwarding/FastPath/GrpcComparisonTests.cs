using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;
using Konsul.Mesh.TestKit;
using static Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness.LaneRun;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>gRPC calls stay on the fast path, and end with the same status as on the general path.</summary>
public class GrpcComparisonTests
{
    internal const string Call =
        "POST /s.S/M | content-type: application/grpc | te: trailers | grpc-timeout: 1H | x-a-bin: AA | x-a-bin: Bw";
    internal const string Reply = "200 OK | content-type: application/grpc";
    internal const string Success = "grpc-status: 0";

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private protected virtual LaneSetup Grpc => new(Client: 2, App: 2) { Protocol = ServiceProtocol.Grpc };

    [Theory]
    [InlineData(ServiceProtocol.Grpc, 2)]
    [InlineData(ServiceProtocol.Auto, 2)]
    [InlineData(ServiceProtocol.Grpc, 1)]
    public Task UnaryCalls(ServiceProtocol protocol, int version) =>
        LaneComparison.RunAsync(SetupFor(protocol, version), async run =>
        {
            await run.ForwardAsync(Call, "ping", "", Reply, "pong", Success);
            await run.ForwardAsync(Call, Body(100_000), "", Reply, Body(100_000), Success);
            await run.ForwardAsync($"{Call} | content-length: #", "ping", "", $"{Reply} | content-length: #", "pong", Success);
            await run.ForwardAsync(Call, "ping", "", Reply, "pong", "grpc-status: 9 | grpc-message: a%20b | x-b-bin: AA | x-b-bin: Bw");
            await run.ForwardAsync(Call, "ping", "", Reply, "", "grpc-status: 5");
            await run.ForwardAsync(Call, "ping", "", Reply, "no status");
            await run.ForwardAsync(Call, "ping", "", "404 Not Found | content-type: text/plain", "not gRPC");
            var (client, _) = await run.ForwardAsync(Call, "ping", "", $"{Reply} | grpc-status: 12 | grpc-message: no", "");

            Assert.True(version == 1 || client.Head!.Head.Contains("END_STREAM"), "The response is not trailers-only.");
        });

    [Fact]
    public Task StreamingCalls() => LaneComparison.RunAsync(Grpc with { MixesPaths = true }, async run =>
    {
        // Client streaming, with the headers ahead of the first message.
        var client = await run.BeginAsync(Call);
        var app = await run.AcceptAsync(client);
        client.Write("a");
        await app.ReceiveAsync("a");
        client.End();
        await app.CompleteAsync("a");
        app.Send(Reply, "sum", Success);
        await client.CompleteAsync("sum");

        // Server streaming, with initial metadata ahead of the first message.
        client = await run.SendAsync(Call, "ask");
        app = await run.AcceptAsync(client);
        await app.CompleteAsync("ask");
        app.Begin($"{Reply} | x-greeting: hi");
        await client.HeadAsync();
        app.Write("a");
        await client.ReceiveAsync("a");
        app.End("b", Success);
        await client.CompleteAsync("ab");

        // Bidirectional, past the retry buffer and the flow control windows.
        (client, app) = await OpenAsync(run);
        var body = Body(1_100_000);
        client.Write(body);
        app.Write(body);
        await app.ReceiveAsync($"ping{body}");
        await client.ReceiveAsync($"pong{body}");
        client.End();
        await app.CompleteAsync($"ping{body}");
        app.End("", Success);
        await client.CompleteAsync($"pong{body}");
    });

    [Fact]
    public Task AppEndsTheCall_WhileTheClientIsSending() => LaneComparison.RunAsync(Grpc with { SourceAborts = true }, async run =>
    {
        var (client, app) = await OpenAsync(run);
        app.End("", "grpc-status: 3");
        await client.CompleteAsync("pong");
        Assert.Equal("3", client.GrpcStatus);
        Assert.False(await app.EndAsync());

        client = await run.BeginAsync(Call, "ping");
        app = await run.AcceptAsync(client);
        app.Send($"{Reply} | grpc-status: 16");
        await client.CompleteAsync("");
        Assert.False(await app.EndAsync());
        await run.ForwardAsync(Call, "ping", "", Reply, "pong", Success);
    });

    /// <summary>The statuses are those that gRPC's PROTOCOL-HTTP2.md gives for each error code.</summary>
    [Fact]
    public Task AppResetsOrCrashes_MidStream() => LaneComparison.RunAsync(Grpc with { MixesPaths = true }, async run =>
    {
        foreach (var (code, status) in new[] { (0, "13"), (2, "13"), (8, "1"), (11, "8"), (12, "7"), (-1, "14") })
        {
            var (client, app) = await OpenAsync(run);
            (code < 0 ? app.Disconnect : (Action)(() => app.Abort(code)))();

            await client.CompleteAsync("pong");
            Assert.Equal(status, client.GrpcStatus);
        }
    });

    [Fact]
    public Task AppResetsOrCrashes_BeforeItsResponse() => LaneComparison.RunAsync(Grpc, async run =>
    {
        foreach (var (code, status) in new[] { (2, "13"), (8, "1"), (11, "8"), (-1, "14") })
        {
            foreach (var isUnary in new[] { true, false })
            {
                var client = await (isUnary ? run.SendAsync(Call, "ping") : run.BeginAsync(Call, "ping"));
                var app = await run.AcceptAsync(client);
                await (isUnary ? app.CompleteAsync("ping") : app.ReceiveAsync("ping"));
                (code < 0 ? app.Disconnect : (Action)(() => app.Abort(code)))();

                await client.CompleteAsync("");
                Assert.Equal(status, client.GrpcStatus);
            }
        }
    });

    [Fact]
    public Task ClientCancels_TheAppIsTold() => LaneComparison.RunAsync(Grpc with { ClientAborts = true }, async run =>
    {
        var client = await run.SendAsync(Call, "ping");
        var app = await run.AcceptAsync(client);
        await app.CompleteAsync("ping");
        client.Abort(errorCode: 8);
        await app.FailureAsync();
        Assert.Equal("reset 8", app.Failure);

        foreach (var disconnects in new[] { false, true })
        {
            (client, app) = await OpenAsync(run);
            (disconnects ? client.Disconnect : (Action)(() => client.Abort(errorCode: 8)))();
            Assert.False(await app.EndAsync());
        }
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task RequestTimeout_EndsTheCallWithDeadlineExceeded(bool hasResponded) =>
        LaneComparison.RunAsync(Grpc with { SourceAborts = true }, async run =>
        {
            var timeout = 7 * Second;
            await run.Pair.RouteAsync(new RouteRule { Shares = [LanePair.All with { RequestTimeout = timeout }] });
            var client = await run.SendAsync(Call, "ping");
            var app = await run.AcceptAsync(client);
            await app.CompleteAsync("ping");
            if (hasResponded)
            {
                app.Begin(Reply, "pong");
                await client.ReceiveAsync("pong");
            }

            await run.WebTime.FireAsync(timeout);

            await client.EndAsync();
            await app.FailureAsync();
            Assert.Equal("4", client.GrpcStatus);
        });

    [Fact]
    public Task Intention_EndsOnlyTheStreamsThatItDenies() => LaneComparison.RunAsync(Grpc, async run =>
    {
        var (denied, deniedApp) = await OpenAsync(run, $"{Call} | x-role: guest");
        var (allowed, allowedApp) = await OpenAsync(run);

        await run.Pair.DenyAsync(new IntentionHttpMatch { Header = [new() { Name = "x-role", Exact = "guest" }] });

        await denied.CompleteAsync("pong");
        Assert.False(await deniedApp.EndAsync());
        await FinishAsync(allowed, allowedApp);
        var refused = await run.SendAsync($"{Call} | x-role: guest", "ping");
        await refused.EndAsync();
        Assert.Equal(("14", "7"), (denied.GrpcStatus, refused.GrpcStatus));
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task Drain_WaitsForAnOpenStream(bool ofSource) => LaneComparison.RunAsync(Grpc with { UsesRealTime = true }, async run =>
    {
        var (client, app) = await OpenAsync(run);

        var drain = (ofSource ? run.Pair.Web : run.Pair.Api).Engine.DrainAsync(TimeSpan.FromHours(1));
        await FinishAsync(client, app);
        await Eventually.TrueAsync(() => run.Unsettled() is null, run.Unsettled);
        client.Disconnect();

        await drain.WaitAsync(Eventually.DefaultTimeout);
    });

    [Fact]
    public Task SilentStream_OutlastsTheRequestIdleTimeout()
    {
        var setup = Grpc with { Options = o => o with { RequestIdleTimeout = 30 * Second } };
        return LaneComparison.RunAsync(setup, async run =>
        {
            var (client, app) = await OpenAsync(run);

            await run.PassAsync(70 * Second, run.WebTime, run.ApiTime);

            await FinishAsync(client, app);
        });
    }

    /// <summary>The general path times this with the system clock, so the status is asserted instead of compared.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task StreamIdleTimeout_EndsTheCallWithDeadlineExceeded(bool inSource)
    {
        using var certs = new CertFactory();
        var setup = Grpc with { Options = o => o with { StreamIdleTimeout = 30 * Second } };
        await using var run = await StartAsync(certs, setup, Lane.Fast, Lane.Fast);
        var (client, app) = await OpenAsync(run);

        for (var i = 0; i < 20 && !client.HasEnded; i++)
        {
            await run.PassAsync(5 * Second, inSource ? run.WebTime : run.ApiTime);
        }

        await client.CompleteAsync("pong");
        Assert.Equal("4", client.GrpcStatus);
        Assert.False(await app.EndAsync());
    }

    /// <summary>A bidirectional call in which each side has received one message.</summary>
    private static async Task<(Exchange Client, Exchange App)> OpenAsync(LaneRun run, string call = Call)
    {
        var client = await run.BeginAsync(call, "ping");
        var app = await run.AcceptAsync(client);
        await app.ReceiveAsync("ping");
        app.Begin(Reply, "pong");
        await client.ReceiveAsync("pong");
        return (client, app);
    }

    private static async Task FinishAsync(Exchange client, Exchange app)
    {
        client.End("!");
        await app.CompleteAsync("ping!");
        app.End("!", Success);
        await client.CompleteAsync("pong!");
        Assert.Equal("0", client.GrpcStatus);
    }

    /// <summary>A gateway speaks HTTP/2 to an app only if the service declares it.</summary>
    private LaneSetup SetupFor(ServiceProtocol protocol, int version) => Grpc with
    {
        Client = version,
        Protocol = Grpc.IsIngress || Grpc.IsTerminating ? Grpc.Protocol : protocol,
        MixesPaths = protocol == ServiceProtocol.Auto,
    };

    public sealed class AtAnIngress : GrpcComparisonTests
    {
        private protected override LaneSetup Grpc => base.Grpc with { IsIngress = true };
    }

    public sealed class AtATerminatingGateway : GrpcComparisonTests
    {
        private protected override LaneSetup Grpc => base.Grpc with { IsTerminating = true };
    }
}
