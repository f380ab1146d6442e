using System.Net.Security;
using System.Runtime.Versioning;
using System.Text;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Neighbors;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Neighbors;

/// <summary>A mesh in which one proxy has a memory limit. Its clients come from two loopback addresses.</summary>
[SupportedOSPlatform("linux")]
public abstract class LimitedProxyTestBase(int mebibytes = ProxyLimits.FloodMebibytes) : IAsyncLifetime
{
    protected const string Hoarder = "127.0.0.2";
    protected const string Bystander = "127.0.0.3";

    protected static readonly TimeSpan FillTime = TimeSpan.FromSeconds(2);
    protected static readonly byte[] Piece = new byte[64 * 1024];

    /// <summary>The head of an upload that the app never reads.</summary>
    protected static readonly byte[] StalledUpload =
        Encoding.ASCII.GetBytes($"POST {NeighborApp.Watch} HTTP/1.1\r\nHost: app\r\nContent-Length: 1000000000\r\n\r\n");

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);
    private readonly MemoryCap? _cap = MemoryCap.TryCreate($"konsul-limited-{Guid.NewGuid():N}", mebibytes);
    private readonly List<IDisposable> _open = [];
    private readonly List<SidecarProcess> _limited = [];

    protected MeshHarness Mesh { get; private set; } = null!;

    /// <summary>A folder whose konsul-proxy starts in the cgroup.</summary>
    private string Limited => Mesh.Folder;

    public async ValueTask InitializeAsync()
    {
        Assert.SkipWhen(_cap is null, "memory cgroups need root");
        Mesh = await MeshHarness.StartAsync();
        var launcher = Path.Combine(Limited, "konsul-proxy");
        await File.WriteAllTextAsync(launcher, $"#!/bin/sh\n{_cap.Join} && exec '{Programs.Proxy}' \"$@\"\n");
        File.SetUnixFileMode(launcher, UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        _open.ForEach(connection => connection.Dispose());
        await (Mesh?.DisposeAsync() ?? ValueTask.CompletedTask);
        _cap?.Dispose();
    }

    protected static Task SendGetAsync(Stream connection, string path, CancellationToken cancel) =>
        connection.WriteAsync(Encoding.ASCII.GetBytes($"GET {path} HTTP/1.1\r\nHost: app\r\n\r\n"), cancel).AsTask();

    protected static async Task GetAsync(Stream connection, string path, CancellationToken cancel)
    {
        await SendGetAsync(connection, path, cancel);
        var status = new byte["HTTP/1.1 200".Length];
        await connection.ReadExactlyAsync(status, cancel);
        if (!status.AsSpan().EndsWith("200"u8))
        {
            throw new IOException(Encoding.ASCII.GetString(status));
        }
    }

    protected static async Task<Exception?> TryAsync(Func<CancellationToken, Task> call)
    {
        using var limit = new CancellationTokenSource(Patience);
        return await Record.ExceptionAsync(() => call(limit.Token));
    }

    /// <summary>Opens connections until there are <paramref name="count"/>, or until most of a batch fails.</summary>
    /// <returns>How many it has opened.</returns>
    protected static async Task<int> HoardAsync(int count, Func<CancellationToken, Task> hoard)
    {
        const int Batch = 50;
        var (held, served) = (0, Batch);
        while (held < count && served > Batch / 10)
        {
            served = (await Task.WhenAll(Enumerable.Range(0, Batch).Select(_ => TryAsync(hoard)))).Count(failure => failure is null);
            held += served;
        }

        return held;
    }

    protected static async Task FillAsync(Stream stream, byte[] head, CancellationToken cancel)
    {
        await stream.WriteAsync(head, cancel);
        for (var i = 0; i < 1024; i++)
        {
            await stream.WriteAsync(Piece, cancel);
        }
    }

    protected static Task ServedAsync(Func<CancellationToken, Task> call) =>
        Eventually.HoldsAsync("a call is served", async () => (await TryAsync(call))?.Message);

    protected async Task AssertCallsSucceedAsync(Func<CancellationToken, Task> call)
    {
        for (var i = 0; i < 20; i++)
        {
            var failure = await TryAsync(call);
            Assert.Equal(0, _cap!.OomKills);
            if (failure is not null)
            {
                Assert.Fail($"Call {i} failed: {failure.Message}\n{await DescribeProxiesAsync()}");
            }
        }
    }

    protected T Keep<T>(T connection)
        where T : IDisposable
    {
        lock (_open)
        {
            _open.Add(connection);
        }

        return connection;
    }

    /// <param name="prefix">Sent before the handshake.</param>
    protected async Task<Stream> ConnectTlsAsync(string source, int port, string prefix, CancellationToken cancel)
    {
        var connection = Keep(await UnfinishedHandshakes.ConnectAsync(source, port, cancel));
        await connection.WriteAsync(Encoding.ASCII.GetBytes(prefix), cancel);
        var tls = Keep(new SslStream(connection, false, (_, _, _, _) => true));
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { TargetHost = "app" }, cancel);
        return tls;
    }

    protected async Task<int> StartAppAsync() => Mesh.Keep(await FakeApp.StartAsync(NeighborApp.HandleAsync)).Port;

    /// <returns>Its mTLS port.</returns>
    protected async Task<int> StartLimitedSidecarAsync(string service, int appPort, string protocol, params string[] options)
    {
        var port = FreePorts.Next();
        await Mesh.Server.PutAsync("/v1/config", new { Kind = "service-defaults", Name = "api", Protocol = protocol });
        string[] role =
        [
            "--service", service, "--service-port", $"{appPort}", "--outbound-addr", "127.0.0.1:0", "--inbound-addr", $"127.0.0.1:{port}",
            .. options,
        ];
        await KeepLimitedAsync(await SidecarProcess.StartFromAsync(Limited, service, Mesh.Folder, Mesh.Server.GrpcAddress, role));
        return port;
    }

    /// <returns>Its TLS port for api.</returns>
    protected async Task<int> StartLimitedIngressAsync(params string[] options)
    {
        var port = FreePorts.Next();
        await Mesh.AddSidecarAsync("api", "api", await StartAppAsync());
        await Mesh.Server.PutAsync("/v1/config", new { Kind = "service-defaults", Name = "api", Protocol = "http" });
        var services = new[] { new { Name = "api", Hosts = (string[])["app"] } };
        var listeners = new[] { new { Port = port, Protocol = "http", TLS = new { Enabled = true }, Services = services } };
        await Mesh.Server.PutAsync("/v1/config", new { Kind = "ingress-gateway", Name = "way-in", Listeners = listeners });
        await StartLimitedGatewayAsync(options);
        return port;
    }

    /// <summary>Starts the ingress gateway way-in.</summary>
    protected async Task StartLimitedGatewayAsync(params string[] options)
    {
        string[] role = ["--kind", "ingress", "--service", "way-in", "--listen", "127.0.0.1", .. options];
        await KeepLimitedAsync(await SidecarProcess.StartGatewayFromAsync(Limited, "way-in", Mesh.Folder, Mesh.Server.GrpcAddress, role));
    }

    /// <returns>Its port for api.</returns>
    protected async Task<int> AddCallerAsync(string name, params string[] options)
    {
        var port = FreePorts.Next();
        await Mesh.AddSidecarAsync(name, name, Mesh.Keep(await FakeApp.SayingAsync(name)).Port, ["--upstream", $"api:{port}", .. options]);
        return port;
    }

    private Task KeepLimitedAsync(SidecarProcess proxy)
    {
        _limited.Add(Mesh.Keep(proxy));
        return proxy.WaitUntilReadyAsync();
    }

    /// <summary>Each proxy's last log lines and its counters that are not zero, which show who ended a call and why.</summary>
    private async Task<string> DescribeProxiesAsync()
    {
        List<string> lines = [];
        foreach (var proxy in _limited.Concat(Mesh.Sidecars.Values))
        {
            proxy.Process.ThrowIfEnded();
            var metrics = (await proxy.Admin.GetStringAsync("/metrics")).Split('\n');
            var counters = metrics.Where(m => m.StartsWith("konsul_", StringComparison.Ordinal) && !m.Contains("_bucket{"));
            lines.Add($"{proxy.Process.Name}:");
            lines.AddRange(proxy.Process.Lines.TakeLast(10));
            lines.AddRange(counters.Where(m => !m.EndsWith(" 0", StringComparison.Ordinal)));
        }

        return string.Join('\n', lines);
    }
}
