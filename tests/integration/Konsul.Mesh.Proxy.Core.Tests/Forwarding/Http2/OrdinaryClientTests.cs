using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http2;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.Http2Wire;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.ServerRig;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Http2;

/// <summary>What ordinary HTTP/2 clients do is no flood. The clock stands still, so no limit refills.</summary>
public sealed class OrdinaryClientTests
{
    private static readonly byte[] Cancel = Number(8);
    private readonly ManualTimeProvider _time = new(DateTimeOffset.UtcNow);

    public static TheoryData<Lane> Servers => Http2Pair.Servers;

    [Theory]
    [MemberData(nameof(Servers))]
    public async Task Client_ThatCancelsAQuarterOfItsStreams_KeepsTheOthers(Lane lane)
    {
        await using var pair = await Http2Pair.StartAsync(isIngress: true, lane, time: _time);
        using var client = await pair.ConnectAsync();
        await client.SendAsync(Request(1, endStream: true));
        var (app, _) = await pair.AcceptAsync();
        var canceled = Enumerable.Range(1, 250).Select(i => (2 * i) + 1).ToList();

        await client.SendAsync(
            [.. canceled.SelectMany(id => Request(id, endStream: true)), .. canceled.SelectMany(id => Frame(Reset, 0, id, Cancel))]);
        await PingAsync(client);
        await app.WriteAsync(Http2Pair.Ok);

        Assert.False(await client.IsRefusedAsync(1));
    }

    [Theory]
    [InlineData(Lane.Fast, Reset)]
    [InlineData(Lane.Fast, Data)]
    [InlineData(Lane.Pipeline, Reset)]
    [InlineData(Lane.Pipeline, Data)]
    public async Task Client_ThatEndsEachAnsweredCallWithAnEmptyFrame_KeepsItsConnection(Lane lane, byte last)
    {
        using var certs = new CertFactory();
        var options = Sidecar.LongTimeouts with { FastestLane = lane, MaxEarlyResets = 5, MaxUselessFrames = 5 };
        await using var app = await FakeApp.StartAsync(http => http.Request.Body.CopyToAsync(Stream.Null));
        await using var api = await Sidecar.ForAppAsync(certs, "api", app.Port, ServiceProtocol.Http);
        await using var gateway = await Sidecar.StartAsync(certs, "web", options, time: _time);
        await gateway.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort));
        using var client = await PlainAsync(await gateway.AddIngressAsync(usesTls: false));

        for (var id = 1; id < 60; id += 2)
        {
            await client.SendAsync([.. Request(id, endStream: last == Reset), .. last == Data ? Frame(Data, EndStream, id) : []]);
            Assert.False(await client.IsRefusedAsync(id));
            await client.SendAsync(last == Reset ? Frame(Reset, 0, id, Cancel) : []);
        }

        Assert.Equal(0, gateway.Metrics.Bounds.Floods.Value);
    }

    [Theory]
    [MemberData(nameof(Servers))]
    public async Task App_ThatExceedsItsCancellations_IsAskedToReconnectAndKeepsItsCalls(Lane lane)
    {
        var options = Sidecar.LongTimeouts with { MaxCanceledRequests = 2 };
        await using var pair = await Http2Pair.StartAsync(isIngress: false, lane, options, _time);
        using var client = await pair.ConnectAsync();
        await client.SendAsync(Request(1, endStream: true));
        var (app, _) = await pair.AcceptAsync();

        for (var id = 3; id <= 7; id += 2)
        {
            await client.SendAsync(Request(id, endStream: true));
            await pair.AcceptAsync();
            await client.SendAsync(Frame(Reset, 0, id, Cancel));
        }

        Assert.Equal(Number(0), (await client.ReadAsync(GoAway)).Payload[4..]);
        await app.WriteAsync(Http2Pair.Ok);

        // Kestrel's final GOAWAY can overtake the response.
        const byte Status200 = 0x88;
        var (stream, head) = await client.ReadAsync(Headers);
        Assert.Equal((1, Status200), (stream, head[0]));
    }

    /// <summary>curl 7.88 drops a response that arrives together with a reset.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Upload_ThatTheAppDeclines_IsResetOnlyAfterItsClientHasHadTheResponse(bool isIngress)
    {
        await using var pair = await Http2Pair.StartAsync(isIngress, Lane.Fast, time: _time);
        using var client = await pair.ConnectAsync();
        await client.SendAsync([.. Request(1, endStream: false), .. Frame(Data, 0, 1, "body"u8)]);
        await (await pair.AcceptAsync()).App.WriteAsync("HTTP/1.1 413 Content Too Large\r\nContent-Length: 0\r\n\r\n");
        await client.ReadAsync(Headers);

        await client.SendAsync([.. Frame(Data, 0, 1, "more"u8), .. Frame(Ping, 0, 0, new byte[8])]);
        Assert.Equal(Ping, (await client.ReadAsync()).Type);

        var reset = client.ReadAsync(Reset);
        await _time.AdvanceUntilAsync("a reset", TimeSpan.FromSeconds(1), () => reset.IsCompleted);
        Assert.Equal(Number(0), (await reset).Payload);
    }

    private static async Task PingAsync(Http2Wire client)
    {
        await client.SendAsync(Frame(Ping, 0, 0, new byte[8]));
        await client.ReadAsync(Ping);
    }
}
