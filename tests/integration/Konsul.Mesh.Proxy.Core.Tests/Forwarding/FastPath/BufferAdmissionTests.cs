using System.Security.Cryptography;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http1;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.Transport.Buffers;
using static Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.LanePair;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

public sealed class BufferAdmissionTests
{
    /// <summary>With this much held, not even the first request of a flow may overtake the queue.</summary>
    private const long Everything = 64 << 20;

    private readonly CertFactory _certs = new();
    private readonly BufferBudget _budget = new();

    public BufferAdmissionTests() => _budget.Resize(64 << 20, otherBytes: 0);

    public static TheoryData<Lane> EveryLane => Lanes;

    [Theory]
    [MemberData(nameof(EveryLane))]
    public async Task FullBudget_DelaysRequestsAndShedsThemAfterTheTimeout(Lane lane)
    {
        await using var pair = await StartAsync(lane);
        using var client = await pair.ConnectAsync();
        await client.RequestAsync(Get);
        await pair.EndedAsync(2);
        _budget.AddHeld(Everything);

        await client.WriteAsync(Get);
        await QueuedAsync(1);
        _budget.Admission.Advance(AdmissionQueue.Timeout);
        var shed = (await client.ReadAsync())!;
        Assert.Equal((503, "OM"), (shed.Status, shed["x-konsul-response-flags"]));

        using var late = await pair.ConnectAsync();
        await late.WriteAsync(Get);
        await client.WriteAsync(Get);
        await QueuedAsync(2);
        _budget.AddHeld(-Everything);
        _budget.Admission.Advance(TimeSpan.Zero);
        Assert.Equal((200, 200), ((await client.ReadAsync())!.Status, (await late.ReadAsync())!.Status));
    }

    [Theory]
    [MemberData(nameof(EveryLane))]
    public async Task SmallCall_OnANewConnection_OvertakesQueuedTransfers(Lane lane)
    {
        await using var pair = await LanePair.StartAsync(
            _certs, Options(lane) with { Buffers = _budget },
            (request, sidecar) => sidecar.WriteAsync(request["host"] == "slow" ? "" : Ok));
        var transfers = await Task.WhenAll(Enumerable.Range(0, 40).Select(_ => pair.ConnectAsync()));
        await Task.WhenAll(transfers.Select(client => client.RequestAsync(Get)));
        await pair.EndedAsync(1 + transfers.Length);
        _budget.AddHeld(_budget.Size * 7 / 8);
        await Task.WhenAll(transfers.Select(client => client.WriteAsync("GET /transfer HTTP/1.1\r\nHost: slow\r\n\r\n")));
        await Eventually.TrueAsync(() => _budget.Admission.Count > 0, () => _budget.Pressure);

        using var small = await pair.ConnectAsync();
        var response = small.RequestAsync(Get);
        await Eventually.HoldsAsync("the small call ends", () =>
        {
            _budget.Admission.Advance(TimeSpan.Zero);
            return Task.FromResult(response.IsCompleted);
        });

        Assert.Equal(200, (await response)?.Status);
        Assert.NotEqual(0, _budget.Admission.Count);
        Array.ForEach(transfers, client => client.Dispose());
    }

    [Theory]
    [MemberData(nameof(EveryLane))]
    public async Task Queue_IsLeftByAClosedClientAndAStoppedListener(Lane lane)
    {
        await using (var pair = await StartAsync(lane))
        {
            using var client = await pair.ConnectAsync();
            await client.RequestAsync(Get);
            await pair.EndedAsync(2);
            _budget.AddHeld(Everything);
            await client.WriteAsync(Get);
            using var late = await pair.ConnectAsync();
            await QueuedAsync(2);

            client.Dispose();
            await QueuedAsync(1);
        }

        await QueuedAsync(0);
    }

    [Theory]
    [MemberData(nameof(EveryLane))]
    public async Task Upload_ThatWaitedTooLong_IsRejectedAndNotDrained(Lane lane)
    {
        await using var pair = await StartAsync(lane);
        using var client = await pair.ConnectAsync();
        await client.RequestAsync(Get);
        _budget.AddHeld(Everything);

        await client.WriteAsync("POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n");
        await QueuedAsync(1);
        _budget.Admission.Advance(AdmissionQueue.Timeout);
        var shed = (await client.ReadAsync())!;

        Assert.Equal((503, "OM", "close"), (shed.Status, shed["x-konsul-response-flags"], shed["connection"]));
    }

    [Theory]
    [InlineData("Content-Length: 4194304\r\n\r\n{0}")]
    [InlineData("Transfer-Encoding: chunked\r\nTrailer: a\r\n\r\n400000\r\n{0}\r\n0\r\na: b\r\n\r\n")]
    public async Task Response_WrittenBehindInSmallCopies_ArrivesWhole(string framing)
    {
        var body = string.Concat(Enumerable.Range(0, 512 * 1024).Select(i => $"{i:x8}"));
        await using var pair = await LanePair.StartAsync(
            _certs, Options(Lane.Pipeline) with { Buffers = Sidecar.ConstrainedBudget() },
            (_, sidecar) => sidecar.WriteAsync("HTTP/1.1 200 OK\r\n" + framing.Replace("{0}", body, StringComparison.Ordinal)));
        using var client = Sidecar.Client(pair.Port);

        Assert.Equal(body, await client.GetStringAsync("/"));
        Assert.Equal(body, await client.GetStringAsync("/"));
    }

    [Fact]
    public async Task Upload_WrittenBehindInSmallCopies_ArrivesWhole()
    {
        var options = Options(Lane.Pipeline) with { Buffers = Sidecar.ConstrainedBudget() };
        await using var app = await FakeApp.StartAsync(async c => await c.Response.Body.WriteAsync(
            await SHA256.HashDataAsync(c.Request.Body)));
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http, options);
        await using var web = await Sidecar.StartAsync(_certs, "web", options);
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort)));
        var body = Enumerable.Range(0, 1 << 20).SelectMany(BitConverter.GetBytes).ToArray();

        using var response = await client.PostAsync("/", new ByteArrayContent(body));

        Assert.Equal(SHA256.HashData(body), await response.Content.ReadAsByteArrayAsync());
    }

    [Fact]
    public async Task TcpConnection_QueuedAtTheDestination_OutlastsTheConnectTimeout()
    {
        var time = new ManualTimeProvider(DateTimeOffset.UtcNow);
        using var app = RawApp.Responding(Ok);
        await using var api =
            await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Tcp, Options(Lane.Fast) with { Buffers = _budget });
        await using var web = await Sidecar.StartAsync(_certs, "web", Options(Lane.Fast) with { TransportTime = time }, time: time);
        var port = await web.AddUpstreamAsync("api", ServiceProtocol.Tcp, ("a", api.InboundPort));
        var timeout = TimeSpan.FromSeconds(1);
        await web.MustApplyAsync(
            s => s with { Clusters = s.Clusters.SetItem(Cluster, s.Clusters[Cluster] with { ConnectTimeout = timeout }) });
        using var open = await MessageStream.ConnectAsync(port);
        await open.RequestAsync(Get);
        _budget.AddHeld(Everything);

        using var late = await MessageStream.ConnectAsync(port);
        await QueuedAsync(1);

        // The link is ordered, so the caller has the pending reply once it has this response.
        await open.RequestAsync(Get);
        time.Advance(timeout);
        _budget.AddHeld(-Everything);
        _budget.Admission.Advance(TimeSpan.Zero);
        Assert.Equal(200, (await late.RequestAsync(Get))?.Status);
    }

    private Task<LanePair> StartAsync(Lane lane) =>
        LanePair.StartAsync(_certs, Options(lane) with { Buffers = _budget }, (_, sidecar) => sidecar.WriteAsync(Ok));

    private Task QueuedAsync(int count) => Eventually.HoldsAsync($"{count} wait", () => Task.FromResult(_budget.Admission.Count == count));
}
