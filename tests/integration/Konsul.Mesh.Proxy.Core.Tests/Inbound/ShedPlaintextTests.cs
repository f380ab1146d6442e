using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Inbound;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Management;
using Konsul.Mesh.Proxy.Core.Traffic;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Core.Tests.Inbound;

/// <summary>Clients outside the mesh at a guarded instance. The test hands their connections over, as traffic capture would.</summary>
public sealed class ShedPlaintextTests : IAsyncLifetime
{
    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _time = new(TimeProvider.System.GetUtcNow());
    private readonly MetricRegistry _registry = new(TimeProvider.System);
    private readonly TcpListener _captured = new(IPAddress.Loopback, 0);
    private readonly EngineParts _parts;
    private readonly DataPaths _paths;
    private readonly PermissiveInbound _permissive;
    private InboundListener _inbound = null!;
    private FakeApp _app = null!;
    private int? _appPort;
    private Task _served = Task.CompletedTask;

    public ShedPlaintextTests()
    {
        var options = Sidecar.Unlimited with { EventLoops = 0 };
        var context = new EngineContext(options, new MeshMetrics(_registry), _time, SystemRandom.Instance, NullLogger.Instance);
        _parts = new EngineParts(context, new StaticIdentitySource(_certs.Identity("api")), NullLoggerFactory.Instance);
        _paths = new DataPaths(_parts, outside: null, NullLoggerFactory.Instance);
        _permissive = new PermissiveInbound(_paths.App, _parts.Relays, _parts.Reporting.Reporter, context.Metrics);
    }

    public async ValueTask InitializeAsync()
    {
        _app = await FakeApp.SayingAsync("app");
        _inbound = new() { Address = "127.0.0.1", Port = 0, LocalAddress = "127.0.0.1", LocalPort = _app.Port, IsPermissive = true };
        _captured.Start();
    }

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        _captured.Dispose();
        _paths.Dispose();
        _registry.Dispose();
        _certs.Dispose();
    }

    [Fact]
    public async Task NewConnection_IsRefused_UntilSheddingEnds()
    {
        Shed(isOn: true);
        using var balancer = Client("ELB-HealthChecker/2.0");

        await Assert.ThrowsAsync<HttpRequestException>(() => balancer.GetStringAsync("/"));
        await AssertShedAsync();

        Shed(isOn: false);
        Assert.Equal("app", await balancer.GetStringAsync("/"));
    }

    [Theory]
    [InlineData("Consul Health Check")]
    [InlineData("kube-probe/1.35")]
    public async Task HealthCheck_IsServed(string userAgent)
    {
        Shed(isOn: true);
        using var check = Client(userAgent);

        Assert.Equal("app", await check.GetStringAsync("/"));
    }

    [Fact]
    public async Task OpenConnection_IsClosedAfterTheGrace()
    {
        using var browser = Client("Mozilla/5.0");
        await browser.GetStringAsync("/");
        Shed(isOn: true);

        Pass(seconds: 4);
        Assert.Equal("app", await browser.GetStringAsync("/"));
        Pass(seconds: 1);

        await AssertShedAsync();
    }

    [Theory]
    [InlineData(true, 3)]
    [InlineData(false, 0)]
    public async Task Responses_OfAGuardedInstance_AreReported(bool isGuarded, int requests)
    {
        await ReplaceAppAsync(isGuarded, context =>
        {
            context.Response.StatusCode = int.Parse(context.Request.Path.Value![1..], CultureInfo.InvariantCulture);
            return context.Response.WriteAsync("HTTP/1.1 500 is only a body");
        });
        using var balancer = Client("balancer");

        foreach (var status in new[] { 200, 500, 404 })
        {
            using var response = await balancer.PostAsync($"/{status}", new StringContent("body"));
            Assert.Equal((status, "HTTP/1.1 500 is only a body"), ((int)response.StatusCode, await response.Content.ReadAsStringAsync()));
        }

        var http = _parts.Reporting.Collect([]).Edges.Where(edge => edge.Key is { Protocol: ServiceProtocol.Http, Source: "" }).ToList();
        var counts = (http.Sum(e => e.Value.Requests), http.Sum(e => e.Value.Errors), http.Sum(e => e.Value.ClientErrors));
        Assert.Equal((requests, requests / 3, requests / 3), counts);
    }

    [Theory]
    [InlineData("", 1)]
    [InlineData("\u0088\u0000", 0)]
    public async Task WebSocket_ThatAGuardedInstanceEndsWithoutACloseFrame_IsCut(string frames, int cuts)
    {
        using var app = new TcpListener(IPAddress.Loopback, 0);
        app.Start();
        (_inbound, _appPort) = (_inbound with { IsGuarded = true }, ((IPEndPoint)app.LocalEndpoint).Port);
        await using var client = await ConnectAsync();
        using var accepted = await app.AcceptSocketAsync();

        await client.WriteAsync("GET / HTTP/1.1\r\n\r\n"u8.ToArray());
        await accepted.ReceiveAsync(new byte[100]);
        await accepted.SendAsync(Encoding.Latin1.GetBytes($"HTTP/1.1 101 OK\r\nsec-websocket-accept: x\r\n\r\n{frames}"));
        accepted.Shutdown(SocketShutdown.Send);
        await client.CopyToAsync(Stream.Null);
        await client.DisposeAsync();

        await _served.WaitAsync(TimeSpan.FromSeconds(20));
        Assert.Equal(cuts, _parts.Reporting.Collect([]).Edges.Sum(edge => edge.Value.Outcomes.Cut));
    }

    private async Task ReplaceAppAsync(bool isGuarded, RequestDelegate handler)
    {
        await _app.DisposeAsync();
        _app = await FakeApp.StartAsync(handler);
        (_inbound, _appPort) = (_inbound with { IsGuarded = isGuarded }, _app.Port);
    }

    private async Task AssertShedAsync()
    {
        await _served.WaitAsync(TimeSpan.FromSeconds(20));
        EdgeStats stats = Assert.Single(_parts.Reporting.Collect([]).Edges).Value;
        Assert.Equal([(ResponseFlag.REJ, stats.Connections)], stats.Flags);
        Assert.Equal((0, 0), (stats.Errors, stats.Outcomes.Cut));
    }

    private void Shed(bool isOn)
    {
        _inbound = _inbound with { ShedsCalls = isOn };
        _parts.Authorization.Publish(new ProxySnapshot { Version = 1, Service = "api", Inbound = _inbound });
    }

    private void Pass(int seconds)
    {
        _time.Advance(TimeSpan.FromSeconds(seconds));
        _parts.Authorization.Sweep();
    }

    private HttpClient Client(string userAgent)
    {
        var client = Sidecar.Client(_app.Port, handler => handler.ConnectCallback = (_, _) => ConnectAsync());
        client.DefaultRequestHeaders.TryAddWithoutValidation("User-Agent", userAgent);
        return client;
    }

    private async ValueTask<Stream> ConnectAsync()
    {
        var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(_captured.LocalEndpoint);
        _served = Task.WhenAll(_served, ServeAsync(await _captured.AcceptSocketAsync()));
        return new NetworkStream(client, ownsSocket: true);
    }

    private async Task ServeAsync(Socket accepted)
    {
        await using var peer = SocketStream.Wrap(accepted, _parts.Context.Options.Buffers);
        var listener = _paths.CreateListener(socket: null, new ListenerModel("inbound", "api", _inbound.Protocol, _inbound, null));
        await _permissive.HandleAsync(listener, _inbound, peer, new IPEndPoint(IPAddress.Loopback, _appPort ?? _app.Port));
    }
}
