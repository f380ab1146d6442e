using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Text;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Neighbors;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Neighbors;

/// <summary>One client opens more idle connections than fit into a proxy's 64 MiB. The proxy survives and serves another client.</summary>
[SupportedOSPlatform("linux")]
public sealed class IdleConnectionTests(ITestOutputHelper output) : IAsyncLifetime
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);
    private readonly MemoryCap? _cap = MemoryCap.TryCreate($"konsul-idle-{Guid.NewGuid():N}", mebibytes: 64);
    private readonly List<Stream> _open = [];
    private MeshHarness _mesh = null!;

    /// <summary>A folder whose konsul-proxy starts in the cgroup.</summary>
    private string Limited => _mesh.Folder;

    public async ValueTask InitializeAsync()
    {
        Assert.SkipWhen(_cap is null, "memory cgroups need root");
        _mesh = await MeshHarness.StartAsync();
        var launcher = Path.Combine(Limited, "konsul-proxy");
        await File.WriteAllTextAsync(launcher, $"#!/bin/sh\n{_cap.Join} && exec '{Programs.Proxy}' \"$@\"\n");
        File.SetUnixFileMode(launcher, UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }

    public async ValueTask DisposeAsync()
    {
        _open.ForEach(connection => connection.Dispose());
        await (_mesh?.DisposeAsync() ?? ValueTask.CompletedTask);
        _cap?.Dispose();
    }

    [Theory]
    [InlineData("false", 2000)]
    [InlineData("true", 8000)]
    public async Task Sidecar_WithIdleTcpConnections_ServesAnotherPeer(string kmux, int count)
    {
        await StartLimitedSidecarAsync(_mesh.Keep(TcpEcho.Start()).Port, "tcp");
        var (hoarder, bystander) = (await AddCallerAsync("hoarder", "--kmux", kmux), await AddCallerAsync("bystander", "--kmux", kmux));

        await VerifyAsync(count, cancel => EchoAsync(hoarder, cancel), cancel => EchoAsync(bystander, cancel));

        async Task EchoAsync(int port, CancellationToken cancel)
        {
            var connection = Keep(await NeighborPorts.ConnectAsync(port, cancel));
            await connection.WriteAsync(new byte[1], cancel);
            await connection.ReadExactlyAsync(new byte[1], cancel);
        }
    }

    [Fact]
    public async Task Sidecar_WithIdleEventStreams_ServesSmallCalls()
    {
        await StartLimitedSidecarAsync(_mesh.Keep(await FakeApp.StartAsync(NeighborApp.HandleAsync)).Port, "http");
        var port = await AddCallerAsync("web");

        await VerifyAsync(8000, cancel => CallAsync(NeighborApp.Watch, cancel), cancel => CallAsync(NeighborApp.Echo, cancel));

        async Task CallAsync(string path, CancellationToken cancel) =>
            await GetAsync(Keep(await NeighborPorts.ConnectAsync(port, cancel)), path, cancel);
    }

    [Fact]
    public async Task Ingress_WithIdleTlsConnections_ServesAnotherAddress()
    {
        var port = FreePorts.Next();
        await _mesh.AddSidecarAsync("api", "api", _mesh.Keep(await FakeApp.StartAsync(NeighborApp.HandleAsync)).Port);
        await _mesh.Server.PutAsync("/v1/config", new { Kind = "service-defaults", Name = "api", Protocol = "http" });
        var services = new[] { new { Name = "api", Hosts = (string[])["app"] } };
        var listeners = new[] { new { Port = port, Protocol = "http", TLS = new { Enabled = true }, Services = services } };
        await _mesh.Server.PutAsync("/v1/config", new { Kind = "ingress-gateway", Name = "way-in", Listeners = listeners });
        string[] role = ["--kind", "ingress", "--service", "way-in", "--listen", "127.0.0.1"];
        await _mesh.Keep(await SidecarProcess.StartGatewayFromAsync(Limited, "way-in", _mesh.Folder, _mesh.Server.GrpcAddress, role))
            .WaitUntilReadyAsync();

        await VerifyAsync(
            2000, cancel => CallAsync("127.0.0.2", NeighborApp.Watch, cancel), cancel => CallAsync("127.0.0.3", NeighborApp.Echo, cancel));

        async Task CallAsync(string source, string path, CancellationToken cancel)
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(IPAddress.Parse(source), 0));
            await socket.ConnectAsync(IPAddress.Loopback, port, cancel);
            var tls = Keep(new SslStream(new NetworkStream(socket, ownsSocket: true), false, (_, _, _, _) => true));
            await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { TargetHost = "app" }, cancel);
            await GetAsync(tls, path, cancel);
        }
    }

    private static async Task GetAsync(Stream connection, string path, CancellationToken cancel)
    {
        await connection.WriteAsync(Encoding.ASCII.GetBytes($"GET {path} HTTP/1.1\r\nHost: app\r\n\r\n"), cancel);
        var status = new byte["HTTP/1.1 200".Length];
        await connection.ReadExactlyAsync(status, cancel);
        if (!status.AsSpan().EndsWith("200"u8))
        {
            throw new IOException(Encoding.ASCII.GetString(status));
        }
    }

    private static async Task<Exception?> TryAsync(Func<CancellationToken, Task> call)
    {
        using var limit = new CancellationTokenSource(Patience);
        return await Record.ExceptionAsync(() => call(limit.Token));
    }

    /// <summary>The hoarder goes on until most of a batch fails.</summary>
    private async Task VerifyAsync(int count, Func<CancellationToken, Task> hoard, Func<CancellationToken, Task> call)
    {
        const int Batch = 50;
        await Eventually.HoldsAsync("both are served", async () => (await TryAsync(hoard) ?? await TryAsync(call))?.Message);
        var (held, served) = (0, Batch);
        while (held < count && served > Batch / 10)
        {
            served = (await Task.WhenAll(Enumerable.Range(0, Batch).Select(_ => TryAsync(hoard)))).Count(failure => failure is null);
            held += served;
        }

        output.WriteLine($"The hoarder opened {held} connections.");
        Assert.Equal(0, _cap!.OomKills);
        Assert.InRange(held, 300, count - 1);
        for (var i = 0; i < 20; i++)
        {
            Assert.Null(await TryAsync(call));
        }
    }

    private T Keep<T>(T connection)
        where T : Stream
    {
        lock (_open)
        {
            _open.Add(connection);
        }

        return connection;
    }

    private async Task StartLimitedSidecarAsync(int appPort, string protocol)
    {
        await _mesh.Server.PutAsync("/v1/config", new { Kind = "service-defaults", Name = "api", Protocol = protocol });
        string[] role = ["--service", "api", "--service-port", $"{appPort}", "--outbound-addr", "127.0.0.1:0"];
        await _mesh.Keep(await SidecarProcess.StartFromAsync(Limited, "api", _mesh.Folder, _mesh.Server.GrpcAddress, role))
            .WaitUntilReadyAsync();
    }

    /// <returns>Its port for api.</returns>
    private async Task<int> AddCallerAsync(string name, params string[] options)
    {
        var port = FreePorts.Next();
        await _mesh.AddSidecarAsync(
            name, name, _mesh.Keep(await FakeApp.SayingAsync(name)).Port, ["--upstream", $"api:{port}", .. options]);
        return port;
    }
}
