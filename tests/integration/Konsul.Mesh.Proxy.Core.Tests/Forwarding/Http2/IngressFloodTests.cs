using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.Http2Wire;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.ServerRig;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Http2;

/// <summary>The flood limits of an ingress port. The clock stands still, so no bucket refills and no timeout closes a connection.</summary>
public sealed class IngressFloodTests
{
    private static readonly ProxyEngineOptions Options = Sidecar.LongTimeouts with { MaxEarlyResets = 10, MaxUselessFrames = 40 };
    private readonly ManualTimeProvider _time = new(DateTimeOffset.UtcNow);

    [Theory]
    [InlineData("reset", 10)]
    [InlineData("window overflow", 10)]
    [InlineData("zero increment", 10)]
    [InlineData("excess body", 10)]
    [InlineData("malformed request", 40)]
    [InlineData("headers after a reset", 40)]
    [InlineData("ping", 38)]
    [InlineData("settings", 38)]
    [InlineData("priority", 38)]
    [InlineData("empty data", 38)]
    public async Task Flood_IsToleratedUpToItsLimitThenCutOffAndCounted(string kind, int tolerated)
    {
        await using var pair = await Http2Pair.StartAsync(isIngress: true, Lane.Fast, Options, _time);
        using var client = await pair.ConnectAsync();
        await client.SendAsync([.. Request(1, endStream: false), .. Enumerable.Range(0, tolerated).SelectMany(i => Step((2 * i) + 3))]);

        await client.SendAsync(Frame(Ping, 0, 0, "the last"u8));
        while ((await client.ReadAsync(Ping)).Payload[0] == 0)
        {
            // The acknowledgements of the flood.
        }

        await client.SendAsync(Step(1001));

        await client.EndedAsync();
        await Eventually.TrueAsync(() => pair.Web.Metrics.Bounds.Floods.Value == 1, () => "the flood is not counted once");

        byte[] Step(int id) => kind switch
        {
            "reset" => [.. Request(id, endStream: true), .. Frame(Reset, 0, id, Number(8))],
            "window overflow" => [.. Request(id, endStream: true), .. Frame(WindowUpdate, 0, id, Number(int.MaxValue))],
            "zero increment" => [.. Request(id, endStream: true), .. Frame(WindowUpdate, 0, id, Number(0))],
            "excess body" => [.. Frame(Headers, EndHeaders, id, [.. Get, .. Literal("content-length", "1")]), .. Frame(Data, 0, id, 1, 2)],
            "malformed request" => Request(id, endStream: true, "x=1"),
            "headers after a reset" => Request(3, endStream: true, "x=1"),
            "ping" => Frame(Ping, 0, 0, new byte[8]),
            "settings" => Frame(Settings, 0, 0),
            "priority" => Frame(Priority, 0, id, new byte[5]),
            _ => Frame(Data, 0, 1),
        };
    }

    [Fact]
    public async Task Client_ThatNeverOpensItsWindow_LosesTheStreamAtTheIdleTimeout()
    {
        var options = Options with { RequestIdleTimeout = TimeSpan.FromSeconds(2) };
        await using var pair = await Http2Pair.StartAsync(isIngress: true, Lane.Fast, options, _time);
        using var client = await pair.ConnectAsync(0, 4, 0, 0, 0, 0);
        await client.SendAsync(Request(1, endStream: true));
        await (await pair.AcceptAsync()).App.WriteAsync(Http2Pair.Ok);
        await client.ReadAsync(Headers);

        _time.Advance(2 * options.RequestIdleTimeout);

        Assert.Equal(Number(2), (await client.ReadAsync(Reset)).Payload);
    }

    /// <summary>Each connection sends valid frames with a few random bytes in them, and then disconnects.</summary>
    [Fact]
    [Trait("Suite", "long")]
    public async Task CorruptedFrames_LeaveNoConnectionOrRequestBehind()
    {
        var random = new Random(1);
        await using var pair = await Http2Pair.StartAsync(isIngress: true, Lane.Fast, time: _time);
        for (var round = 0; round < 100; round++)
        {
            using var client = await pair.ConnectAsync();
            byte[] frames =
            [
                .. Request(1, endStream: false), .. Frame(Data, 0, 1, "body"u8), .. Frame(Headers, 0, 3, Get),
                .. Frame(Continuation, EndHeaders, 3, Literal("expect", "x")), .. Frame(WindowUpdate, 0, 1, Number(1)),
                .. Frame(Settings, 0, 0, 0, 4, 0, 0, 0, 1), .. Request(1, endStream: true, "x=1"), .. Frame(Reset, 0, 3, Number(8)),
            ];
            for (var left = random.Next(4); left > 0; left--)
            {
                frames[random.Next(frames.Length)] = (byte)random.Next(random.Next(2) == 0 ? 10 : 256);
            }

            await client.ReadAsync(Settings);
            await client.SendAsync(frames);
        }

        await Eventually.TrueAsync(() => pair.Web.Engine.DescribeListeners().All(l => l.OpenConnections == 0), () => "one is still open");
        await Eventually.TrueAsync(() => pair.Web.Engine.Describe().Clusters.Single().Endpoints[0].Pending == 0, () => "one is pending");
    }
}
