using Grpc.Core;
using Konsul.Mesh.Model;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.Streaming;

namespace Konsul.Mesh.Wire.Tests.Streaming;

public sealed class ReconnectPacingTests
{
    [Theory]
    [InlineData(StatusCode.Unavailable, false, 10, "b:1")]
    [InlineData(StatusCode.Unavailable, true, 0, "b:1")]
    [InlineData(StatusCode.NotFound, false, 0, "b:1")]
    [InlineData(StatusCode.ResourceExhausted, false, 7, "a:1")]
    public async Task Run_StreamEnds_HoldsOffOnlyAfterALossOrARefusal(StatusCode code, bool isRedirected, int seconds, string next)
    {
        var time = new ManualTimeProvider();
        var server = new ScriptedServer(time);
        using var stop = new CancellationTokenSource();
        var client = new DiscoveryClient(new()
        {
            Node = Samples.Node,
            Servers = ["a:1", "b:1"],
            Dial = _ => server,
            Apply = _ => default,
            Time = time,
            Random = new Half(),
        })
        {
            Pacer = { Spread = TimeSpan.FromSeconds(20) },
        };
        var running = client.RunAsync(stop.Token);
        var (stream, ended) = (await server.AcceptAsync(), time.GetTimestamp());
        Assert.True((await stream.ReadSubscriptionsAsync())[0].HonorsPushback);
        Assert.True(!isRedirected || client.TryRedirect("a:1", "b:1"));

        var refusal = RetryPushback.Refusal("busy", TimeSpan.FromSeconds(7));
        stream.Reject(new Status(code, "ended"), code == refusal.StatusCode ? refusal.Trailers : null);

        await Eventually.TrueAsync(() => client.State.Disconnects == 1, () => client.State);
        Assert.Equal((seconds > 0, next), (client.Pacer.HoldOff.TotalSeconds > seconds, client.Server));
        await time.AdvanceUntilAsync("it reconnects", TimeSpan.FromSeconds(1), () => server.Opened == 2);
        Assert.True(time.GetElapsedTime(ended).TotalSeconds >= seconds);
        (await server.AcceptAsync()).Send(new());
        await Eventually.TrueAsync(() => client.Pacer.HoldOff <= TimeSpan.Zero, () => client.State);
        await stop.CancelAsync();
        await running;
    }

    [Theory]
    [InlineData(2, 0, new[] { 1, 0, 0, 1 })]
    [InlineData(2, 5, new[] { 1, 4, 15, 15 })]
    [InlineData(0, 5, new[] { 0, 0, 0, 0 })]
    public void OnFailure_BacksOffAfterTimeouts_AndOtherwiseOnlyBetweenRounds(int spread, int took, int[] seconds)
    {
        var pacer = new ReconnectPacer(3, new ManualTimeProvider(), new Half()) { Spread = TimeSpan.FromSeconds(spread) };
        var error = new RpcException(new Status(StatusCode.Unavailable, "down"));

        Assert.Equal(seconds, Enumerable.Range(1, 4).Select(n => pacer.OnFailure(error, n, TimeSpan.FromSeconds(took)).Seconds).ToArray());
        Assert.Equal(spread > 0, pacer.HoldOff > TimeSpan.Zero);
    }

    private sealed class Half : IRandom
    {
        public int Next(int exclusiveMax) => exclusiveMax / 2;

        public double NextDouble() => 0.5;
    }
}
