using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.Http2Wire;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Http2;

/// <summary>A client's HTTP/2 connections drain, time out and apply limits as Kestrel's do.</summary>
public class Http2DownstreamConnectionTests
{
    private static readonly TimeSpan Limit = Eventually.DefaultTimeout;
    private static readonly byte[] Request = Frame(Headers, EndHeaders | EndStream, 1, Get);

    public static TheoryData<Lane> Servers => Http2Pair.Servers;

    protected virtual bool IsIngress => false;

    [Fact]
    public async Task Drain_WithARequestInFlight_SendsGoAwayAndClosesAfterTheResponse()
    {
        await using var pair = await StartAsync(Lane.Fast);
        using var client = await pair.ConnectAsync();
        await client.SendAsync(Request);
        var (app, _) = await pair.AcceptAsync();

        var drained = pair.Web.Engine.DrainAsync(TimeSpan.FromHours(1));

        Assert.Equal([0, 0, 0, 0], (await client.ReadAsync(GoAway)).Payload[4..8]);
        Assert.False(drained.IsCompleted);
        await app.WriteAsync(Http2Pair.Ok);
        Assert.Equal("ok"u8.ToArray(), (await client.ReadAsync(Data)).Payload);
        await client.EndedAsync();
        client.Dispose();
        await drained.WaitAsync(Limit);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(0)]
    public async Task Drain_OfAnIdleConnection_DiscardsLateRequestsWithoutAReset(int eventLoops)
    {
        // The clock stands still, so the proxy waits for the client's FIN however long it takes.
        var time = new ManualTimeProvider(DateTimeOffset.UtcNow);
        await using var pair = await StartAsync(Lane.Fast, Sidecar.LongTimeouts with { EventLoops = eventLoops }, time);
        await pair.RouteAsync(new RouteRule { Response = new() { StatusCode = 204 } });
        using var client = await pair.ConnectAsync();
        await client.SendAsync(Request);
        await client.ReadAsync(Headers);

        var drained = pair.Web.Engine.DrainAsync(TimeSpan.FromHours(1));

        Assert.Equal([0, 0, 0, 1, 0, 0, 0, 0], (await client.ReadAsync(GoAway)).Payload);
        await client.EndedAsync();
        Assert.True(await client.FloodAsync(1000, i => Frame(Headers, EndHeaders | EndStream, (2 * i) + 3, Get), mayStall: false));
        Assert.False(drained.IsCompleted);
        client.Dispose();
        await drained.WaitAsync(Limit);
        Assert.Equal(1, pair.Web.RequestsIn(Lane.Reject));
    }

    [Fact]
    public async Task Drain_BeforeTheClientsPreface_RefusesItsRequestWithGoAway()
    {
        var time = new ManualTimeProvider(DateTimeOffset.UtcNow);
        await using var pair = await StartAsync(Lane.Fast, Sidecar.LongTimeouts with { ClientKeepAlive = TimeSpan.FromDays(1) }, time);
        using var client = new TcpClient("127.0.0.1", IsIngress ? await pair.Web.AddIngressAsync(usesTls: false) : pair.Port);
        await Eventually.TrueAsync(() => pair.Web.Engine.DescribeListeners().Any(l => l.OpenConnections == 1), () => "not accepted");
        var drained = pair.Web.Engine.DrainAsync(TimeSpan.FromDays(1));
        await time.AdvanceUntilAsync("the drain stops waiting for a request", TimeSpan.FromSeconds(1), () => drained.IsCompleted);

        await client.GetStream().WriteAsync((byte[])[.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, .. Frame(Settings, 0, 0), .. Request]);

        using var received = new MemoryStream();
        await client.GetStream().CopyToAsync(received).WaitAsync(Limit);
        Assert.Equal(Frame(GoAway, 0, 0, new byte[8]), received.ToArray()[^17..]);
    }

    [Theory]
    [MemberData(nameof(Servers))]
    public async Task Drain_AtItsLimit_AbortsTheConnectionAndItsRequests(Lane lane)
    {
        await using var pair = await StartAsync(lane);
        using var client = await pair.ConnectAsync();
        await client.SendAsync(Request);
        var (app, _) = await pair.AcceptAsync();

        await pair.Web.Engine.DrainAsync(TimeSpan.Zero).WaitAsync(Limit);

        await Assert.ThrowsAnyAsync<IOException>(() => client.ReadAsync(Headers));
        await ClosedAsync(app.Stream);
    }

    [Theory]
    [InlineData(Lane.Fast, true)]
    [InlineData(Lane.Fast, false)]
    [InlineData(Lane.Pipeline, true)]
    [InlineData(Lane.Pipeline, false)]
    public async Task Client_ThatResetsOrDisconnects_CancelsTheUpstreamRequestAndIsRecordedAs499(Lane lane, bool resets)
    {
        await using var pair = await StartAsync(lane);
        await pair.RouteAsync(Http2Pair.Forward);
        using var client = await pair.ConnectAsync();
        await client.SendAsync(Request);
        var (app, _) = await pair.AcceptAsync();

        if (resets)
        {
            await client.SendAsync(Frame(Reset, 0, 1, 0, 0, 0, 8));
        }
        else
        {
            client.Dispose();
        }

        await ClosedAsync(app.Stream);
        await Eventually.TrueAsync(() => Recorded().Count > 0, () => "no request was recorded");
        Assert.Matches("499.*DC", Assert.Single(Recorded()));

        List<string> Recorded() =>
            pair.Web.MetricLines("konsul_mesh_requests_total{").FindAll(line => line.EndsWith(" 1", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Settings_OtherThanTheWindow_AreThoseOfKestrel()
    {
        const int InitialWindowSize = 4;
        var options = Sidecar.LongTimeouts with { MaxStreamsPerConnection = 7, MaxRequestHeadBytes = 20_000 };

        var own = await SettingsAsync(Lane.Fast);

        Assert.Contains((3, 7), own);
        Assert.Equal(await SettingsAsync(Lane.Pipeline), own);

        async Task<List<(int Id, int Value)>> SettingsAsync(Lane lane)
        {
            await using var pair = await StartAsync(lane, options);
            using var client = await pair.ConnectAsync();
            var settings = (await client.ReadAsync(Settings)).Payload.Chunk(6).Where(s => s[1] != InitialWindowSize);
            return [.. settings.Select(s => ((int)s[1], BinaryPrimitives.ReadInt32BigEndian(s.AsSpan(2)))).Order()];
        }
    }

    [Theory]
    [MemberData(nameof(Servers))]
    public async Task Request_WithTooManyHeaders_Gets431(Lane lane)
    {
        await using var pair = await StartAsync(lane, Sidecar.LongTimeouts with { MaxRequestHeaderCount = 64 });
        using var request = Http2Pair.Request("GET");
        for (var i = 0; i < 100; i++)
        {
            request.Headers.Add($"x-{i}", "1");
        }

        using var response = await pair.Client.SendAsync(request);

        Assert.Equal(HttpStatusCode.RequestHeaderFieldsTooLarge, response.StatusCode);
    }

    [Fact]
    public async Task IdleConnection_AfterTheKeepAliveTimeout_IsClosedWithGoAway()
    {
        var time = new ManualTimeProvider(DateTimeOffset.UtcNow);
        var options = Sidecar.LongTimeouts with { ClientKeepAlive = TimeSpan.FromSeconds(3) };
        await using var pair = await StartAsync(Lane.Fast, options, time);
        using var client = await pair.ConnectAsync();
        await client.ReadAsync(Settings);

        var goAway = client.ReadAsync(GoAway);
        await time.AdvanceUntilAsync("GOAWAY arrives", TimeSpan.FromSeconds(0.5), () => goAway.IsCompleted);

        Assert.Equal([0, 0, 0, 0], (await goAway).Payload[4..8]);
        await client.EndedAsync();
    }

    private static async Task ClosedAsync(Stream app)
    {
        var error = await Record.ExceptionAsync(() => app.ReadExactlyAsync(new byte[1]).AsTask().WaitAsync(Limit));
        Assert.IsAssignableFrom<IOException>(error);
    }

    private Task<Http2Pair> StartAsync(Lane lane, ProxyEngineOptions? options = null, TimeProvider? time = null) =>
        Http2Pair.StartAsync(IsIngress, lane, options, time);

    public sealed class AtAnIngress : Http2DownstreamConnectionTests
    {
        protected override bool IsIngress => true;
    }
}
