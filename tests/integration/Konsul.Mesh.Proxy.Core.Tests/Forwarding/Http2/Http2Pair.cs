using System.Net;
using System.Threading.Channels;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http1;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http2;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Http2;

/// <summary>Two proxies between an HTTP/2 client and an HTTP/1.1 app whose connections the test operates.</summary>
internal sealed class Http2Pair : IAsyncDisposable
{
    public const string Cluster = "api.default.dc1";
    public const string Ok = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok";

    private readonly CertFactory _certs = new();
    private readonly Channel<RawApp.Connection> _accepted = Channel.CreateUnbounded<RawApp.Connection>();
    private readonly TaskCompletionSource _disposed = new();
    private readonly RawApp _app;
    private Sidecar _api = null!;

    private Http2Pair() => _app = RawApp.Start(connection =>
    {
        _accepted.Writer.TryWrite(connection);
        return _disposed.Task;
    });

    /// <summary>The proxy's own HTTP/2 server, and Kestrel's as the reference.</summary>
    public static TheoryData<Lane> Servers => [Lane.Fast, Lane.Pipeline];

    /// <summary>A rule that forwards everything. Its edit changes no request, but keeps them off the fast path.</summary>
    public static RouteRule Forward { get; } = new() { Shares = [FastPath.LanePair.AllOnTheGeneralPath] };

    public Sidecar Web { get; private set; } = null!;

    public int Port { get; private set; }

    public HttpClient Client { get; private set; } = null!;

    public static async Task<Http2Pair> StartAsync(bool isIngress, Lane lane, ProxyEngineOptions? options = null, TimeProvider? time = null)
    {
        var pair = new Http2Pair();
        pair._api = await Sidecar.ForAppAsync(pair._certs, "api", pair._app.Port, ServiceProtocol.Http);
        pair.Web = await Sidecar.StartAsync(pair._certs, "web", (options ?? Sidecar.LongTimeouts) with { FastestLane = lane }, time: time);
        pair.Port = await pair.Web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", pair._api.InboundPort));
        pair.Port = isIngress ? await pair.Web.AddIngressAsync(usesTls: true) : pair.Port;
        pair.Client = Sidecar.Client(pair.Port, handler =>
        {
            handler.Expect100ContinueTimeout = Timeout.InfiniteTimeSpan;
            handler.SslOptions.RemoteCertificateValidationCallback = (_, _, _, _) => true;
        });
        pair.Client.BaseAddress = new Uri($"{(isIngress ? "https" : "http")}://127.0.0.1:{pair.Port}");
        return pair;
    }

    public static HttpRequestMessage Request(string method, string target = "/") =>
        new(new HttpMethod(method), target) { Version = HttpVersion.Version20, VersionPolicy = HttpVersionPolicy.RequestVersionExact };

    public Task<Http2Wire> ConnectAsync(params byte[] settings) =>
        Client.BaseAddress!.Scheme == "https" ? Http2Wire.PeerAsync(Port, _certs, settings) : Http2Wire.PlainAsync(Port, settings);

    public Task RouteAsync(RouteRule rule) =>
        Web.MustApplyAsync(s => s with { RouteTables = s.RouteTables.SetItem(Cluster, new RouteTable(Cluster, [rule])) });

    /// <summary>The app's next connection and the head of its request.</summary>
    public async Task<(RawApp.Connection App, string Head)> AcceptAsync()
    {
        var connection = await _accepted.Reader.ReadAsync().AsTask().WaitAsync(Eventually.DefaultTimeout);
        var head = await connection.ReadHeadAsync().WaitAsync(Eventually.DefaultTimeout);
        Assert.True(head is not null, $"The app's connection {connection.Number} ended without a request.");
        return (connection, head);
    }

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await Web.DisposeAsync();
        await _api.DisposeAsync();
        _disposed.SetResult();
        _app.Dispose();
        _certs.Dispose();
    }
}
