using System.Collections.Concurrent;
using System.IO.Compression;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Gateways.Caching;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Gateways;

/// <summary>
/// The first client of a response stalls or leaves. The gateway's clock stands still, so a request that waited for that client would never
/// end. A path names the origin's behaviors, as in /chunked/held.
/// </summary>
public class CacheFillTests : IAsyncLifetime
{
    private const string Api = "api.default.dc1";
    private const int Storable = 4_000_000;

    /// <summary>Its transfers may hold four bodies of <see cref="Storable"/> bytes.</summary>
    private const int CacheBytes = 32 << 20;

    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(30);
    private static readonly byte[] Data = RandomBytes(3 * Storable);

    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _time = new(TimeProvider.System.GetUtcNow());
    private readonly TaskCompletionSource _gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentDictionary<string, int> _calls = new();
    private readonly List<IDisposable> _clients = [];
    private readonly List<IAsyncDisposable> _running = [];
    private Sidecar _gateway = null!;
    private int _port;
    private int _canceled;

    protected virtual Version Version => HttpVersion.Version11;

    public async ValueTask InitializeAsync()
    {
        var options = Sidecar.LongTimeouts with
        {
            ResponseCacheBytes = CacheBytes,
            CompressesResponses = true,
            ClientKeepAlive = TimeSpan.FromHours(1),
            RequestIdleTimeout = IdleTimeout,
        };
        _gateway = await Sidecar.StartAsync(_certs, "edge", options, time: _time);
        var app = await FakeApp.StartAsync(RespondAsync);
        var sidecar = await Sidecar.ForAppAsync(_certs, "api", app.Port);
        _running.AddRange([_gateway, sidecar, app]);
        await _gateway.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", sidecar.InboundPort));
        await _gateway.MustApplyAsync(s =>
            s with { Clusters = s.Clusters.SetItem(Api, s.Clusters[Api] with { AllowsAllRequests = true }) });
        _port = await _gateway.AddIngressAsync(usesTls: false);
    }

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        _gate.TrySetResult();
        _clients.ForEach(client => client.Dispose());
        foreach (var running in _running)
        {
            await running.DisposeAsync();
        }

        _certs.Dispose();
    }

    [Theory]
    [InlineData("/")]
    [InlineData("/chunked")]
    [InlineData("/gzip")]
    public async Task FirstClient_ThatStalls_DelaysNoOtherAndStillGetsEverything(string path)
    {
        using var stalled = await OpenAsync(path);

        Assert.Equal("konsul; hit", await DownloadAsync(path));
        await AssertBodyAsync(stalled, path);
        Assert.Equal(1, _calls[path]);
    }

    [Theory]
    [InlineData("/large")]
    [InlineData("/large/chunked")]
    [InlineData("/private")]
    public async Task FirstClient_ThatStallsOnWhatCannotBeStored_DelaysNoOtherAndStillGetsEverything(string path)
    {
        using var stalled = await OpenAsync(path);

        Assert.Equal("konsul; fwd=miss", await DownloadAsync(path));
        await AssertBodyAsync(stalled, path);
    }

    [Theory]
    [InlineData("/", "konsul; fwd=stale; fwd-status=304")]
    [InlineData("/changing", "konsul; fwd=stale")]
    public async Task RevalidatingClient_ThatStalls_DelaysNoOther(string path, string outcome)
    {
        await DownloadAsync(path);
        await MissesAsync(1);
        _time.Advance(TimeSpan.FromSeconds(4));

        using var stalled = await OpenAsync(path);

        Assert.Equal((outcome, "konsul; hit"), (StatusOf(stalled), await DownloadAsync(path)));
        await AssertBodyAsync(stalled, path);
        Assert.Equal(2, _calls[path]);
    }

    [Theory]
    [InlineData("/held")]
    [InlineData("/held/chunked")]
    [InlineData("/held/gzip")]
    public async Task FirstClient_ThatDisconnects_DoesNotEndTheFill(string path)
    {
        await DisconnectAsync(path);
        _gate.SetResult();

        Assert.Equal("konsul; hit", await DownloadAsync(path));
        Assert.Equal(1, _calls[path]);
    }

    [Fact]
    public async Task Fill_ThatOutlastsItsClientByTheGrace_IsCanceled()
    {
        await DisconnectAsync("/held");

        await _time.FireAsync(DeferredAbort.Grace);

        await Eventually.TrueAsync(() => Volatile.Read(ref _canceled) == 1, () => "the origin's call goes on");
    }

    [Fact]
    public async Task FirstClient_ThatDisconnectsFromWhatCannotBeStored_CancelsItsCallAtOnce()
    {
        await DisconnectAsync("/held/private");

        await Eventually.TrueAsync(() => Volatile.Read(ref _canceled) == 1, () => "the origin's call goes on");
    }

    [Fact]
    public async Task Fill_ThatOutgrowsTheLimitAfterItsClientHasGone_IsCanceled()
    {
        await DisconnectAsync("/held/large/chunked/endless");
        _gate.SetResult();

        await Eventually.TrueAsync(() => Volatile.Read(ref _canceled) == 1, () => "the origin's call goes on");
    }

    [Fact]
    public async Task Origin_ThatFailsWhileTheClientIsBehind_FailsThatDownloadAndStoresNothing()
    {
        using var stalled = await OpenAsync("/held/chunked/broken");
        _gate.SetResult();
        await MissesAsync(1);

        await Assert.ThrowsAsync<HttpRequestException>(() => stalled.Content.ReadAsByteArrayAsync());
        Assert.Equal(0, _gateway.Engine.PurgeResponseCache(null, null, null));
    }

    [Fact]
    public async Task Fills_BeyondTheTransitBudget_PassThroughUntilRoomIsFree()
    {
        List<HttpResponseMessage> filling = [];
        for (var i = 0; i < 4; i++)
        {
            filling.Add(await OpenAsync($"/held/{i}"));
        }

        Assert.Equal(("konsul; fwd=miss", "konsul; fwd=miss"), (await DownloadAsync("/"), await DownloadAsync("/")));
        Assert.Equal(("konsul; fwd=miss", "konsul; hit"), (await DownloadAsync("/small"), await DownloadAsync("/small")));
        _gate.SetResult();
        await Task.WhenAll(filling.Select(response => AssertBodyAsync(response, "/")));

        await Eventually.HoldsAsync("it is stored", async () => await DownloadAsync("/") == "konsul; hit");
    }

    /// <summary>Returns with the headers, on a connection of its own with a small window.</summary>
    private async Task<HttpResponseMessage> OpenAsync(string path)
    {
        var client = Sidecar.Client(_port, handler =>
        {
            handler.MaxResponseDrainSize = 0;
            handler.ConnectCallback = async (context, cancel) =>
            {
                var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 64 * 1024 };
                await socket.ConnectAsync(IPAddress.Loopback, _port, cancel);
                return new NetworkStream(socket, ownsSocket: true);
            };
        });
        _clients.Add(client);
        using var request = new HttpRequestMessage(HttpMethod.Get, path);
        (request.Version, request.VersionPolicy) = (Version, HttpVersionPolicy.RequestVersionExact);
        request.Headers.Add("Accept-Encoding", "gzip");
        return await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead).WaitAsync(Eventually.DefaultTimeout);
    }

    /// <returns>Its Cache-Status.</returns>
    private async Task<string> DownloadAsync(string path)
    {
        using var response = await OpenAsync(path);
        await AssertBodyAsync(response, path);
        return StatusOf(response);
    }

    /// <summary>The round trip afterwards gives the gateway time to notice.</summary>
    private async Task DisconnectAsync(string path)
    {
        (await OpenAsync(path)).Dispose();
        _clients[^1].Dispose();
        await DownloadAsync("/small");
    }

    private Task MissesAsync(int count) =>
        Eventually.TrueAsync(() => _gateway.Metrics.ResponseCache.Misses.Value == count, () => $"not {count} misses");

    private async Task RespondAsync(HttpContext http)
    {
        var (path, response) = (http.Request.Path.Value!, http.Response);
        var call = _calls.AddOrUpdate(path, 1, (_, calls) => calls + 1);
        response.Headers.Date = _time.GetUtcNow().ToString("r");
        response.Headers.CacheControl = Has(path, "private") ? "private" : "max-age=3";
        response.Headers.ETag = Has(path, "changing") ? $"\"{call}\"" : "\"same\"";
        if (http.Request.Headers.IfNoneMatch == response.Headers.ETag)
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }

        var body = BodyOf(path);
        response.ContentType = Has(path, "gzip") ? "text/plain" : "application/octet-stream";
        response.ContentLength = Has(path, "chunked") ? null : body.Length;
        try
        {
            await response.Body.WriteAsync(body[..100]);
            await (Has(path, "held") ? _gate.Task.WaitAsync(http.RequestAborted) : Task.CompletedTask);
            await response.Body.WriteAsync(body[100..]);
            await Task.Delay(Has(path, "endless") ? Timeout.InfiniteTimeSpan : TimeSpan.Zero, TimeProvider.System, http.RequestAborted);
        }
        catch (OperationCanceledException)
        {
            Interlocked.Increment(ref _canceled);
        }

        if (Has(path, "broken"))
        {
            http.Abort();
        }
    }

    private static bool Has(string path, string behavior) => path.Split('/').Contains(behavior);

    private static ReadOnlyMemory<byte> BodyOf(string path) => path switch
    {
        _ when Has(path, "small") => Data.AsMemory(0, 1000),
        _ when Has(path, "large") => Data,
        _ => Data.AsMemory(0, Storable),
    };

    private static string StatusOf(HttpResponseMessage response) => response.Headers.GetValues("cache-status").Single();

    private static async Task AssertBodyAsync(HttpResponseMessage response, string path)
    {
        await using var sent = await response.Content.ReadAsStreamAsync();
        await using var decoded = Has(path, "gzip") ? new GZipStream(sent, CompressionMode.Decompress) : sent;
        using var body = new MemoryStream();
        await decoded.CopyToAsync(body).WaitAsync(Eventually.DefaultTimeout);
        Assert.True(BodyOf(path).Span.SequenceEqual(body.ToArray()), $"{path} has other bytes, {body.Length} in all");
    }

    private static byte[] RandomBytes(int count)
    {
        var bytes = new byte[count];
        new Random(1).NextBytes(bytes);
        return bytes;
    }

    public sealed class OverHttp2 : CacheFillTests
    {
        protected override Version Version => HttpVersion.Version20;

        /// <summary>Only flow control stalls a response for certain. A socket's buffer may take all of it.</summary>
        [Fact]
        public async Task Clients_ThatStallForTheIdleTimeout_AreDisconnected()
        {
            using var miss = await OpenAsync("/");
            using var hit = await OpenAsync("/");
            await MissesAsync(1);

            await _time.AdvanceUntilAsync(
                "both requests end", IdleTimeout, () => _gateway.RequestsIn(Lane.Pipeline) + _gateway.RequestsIn(Lane.Reject) == 2);

            await Assert.ThrowsAsync<HttpRequestException>(() => miss.Content.ReadAsByteArrayAsync());
            await Assert.ThrowsAsync<HttpRequestException>(() => hit.Content.ReadAsByteArrayAsync());
        }

        [Fact]
        public async Task Clients_ThatStallOnPurgedBodies_StillCountAgainstTheTransitBudget()
        {
            for (var i = 0; i < 4; i++)
            {
                _clients.Add(await OpenAsync($"/{i}"));
            }

            await MissesAsync(4);
            Assert.Equal(4, _gateway.Engine.PurgeResponseCache(null, null, null));

            Assert.Equal(("konsul; fwd=miss", "konsul; fwd=miss"), (await DownloadAsync("/chunked"), await DownloadAsync("/chunked")));
        }
    }
}
