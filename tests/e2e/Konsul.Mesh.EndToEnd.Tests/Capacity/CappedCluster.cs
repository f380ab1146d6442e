using System.Globalization;
using System.Net;
using System.Runtime.Versioning;
using System.Text.Json;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Capacity;

/// <summary>Three servers with ACLs that do not run as root, each in a cgroup with the chart's memory limit.</summary>
internal sealed class CappedCluster : IAsyncDisposable
{
    public const int Size = 3;
    private const int ChartMebibytes = 512;

    /// <summary>The capability only opens root's folders, which hold the programs and the data.</summary>
    private const string AsNobody =
        "setpriv --reuid 65534 --regid 65534 --clear-groups --inh-caps +dac_override --ambient-caps +dac_override";

    private const string Token = "0b5f6a1e-3c1d-4f0e-9a57-6f1d2c3b4a59";

    private readonly TemporaryFolder _folder = new();
    private readonly List<MemoryCap> _caps = [];
    private readonly Stack<IAsyncDisposable> _running = [];

    public ClusterProcesses Servers { get; private set; } = null!;

    public HttpClient Http { get; } = new() { Timeout = TimeSpan.FromMinutes(10), DefaultRequestHeaders = { { "X-Consul-Token", Token } } };

    public string SnapshotFile => _folder.File("backup.snap");

    [SupportedOSPlatform("linux")]
    public async Task StartAsync(LogEngine engine)
    {
        for (var server = 0; server < Size; server++)
        {
            var cap = Environment.IsPrivilegedProcess ? MemoryCap.TryCreate($"konsul-capacity-{Guid.NewGuid():N}", ChartMebibytes) : null;
            Assert.SkipWhen(cap is null, "memory cgroups need root");
            _caps.Add(cap);
        }

        var launcher = _folder.File("konsul-server");
        await File.WriteAllTextAsync(launcher, $"#!/bin/sh\neval \"$JOIN_CGROUP\" && exec {AsNobody} '{Programs.Server}' \"$@\"\n");
        File.SetUnixFileMode(launcher, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        Servers = await ClusterProcesses.StartAsync(new ClusterPlan
        {
            Engine = engine,
            ProgramFolder = _folder.Path,
            Environment = server => new Dictionary<string, string> { ["JOIN_CGROUP"] = _caps[server].Join },
            Options = ["--acl-enabled", "--initial-management-token", Token],
        });
        _running.Push(Servers);
    }

    public Uri At(int server, string path) => new(Servers.HttpAddress(server % Size), path);

    public async Task<(HttpStatusCode Status, string Text)> SendAsync(int server, HttpMethod method, string path, object? body = null)
    {
        using var request = new HttpRequestMessage(method, At(server, path));
        request.Content = body is null ? null : new ByteArrayContent(JsonSerializer.SerializeToUtf8Bytes(body));
        using var response = await Http.SendAsync(request);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    public async Task MustAsync(HttpMethod method, string path, object? body = null)
    {
        var (status, text) = await SendAsync(0, method, path, body);
        Assert.True(status == HttpStatusCode.OK, $"{path}: {status} {text}");
    }

    /// <summary>The share of the quota that is taken, as the shipped alerts compute it.</summary>
    public async Task<double> FullnessAsync()
    {
        var samples = (await Http.GetStringAsync(At(0, "/metrics"))).Split('\n');
        return Sum("konsul_server_state_size_bytes") / Sum("konsul_server_state_quota_bytes");

        double Sum(string metric) => samples.Where(line => line.StartsWith(metric, StringComparison.Ordinal) && !line.Contains("history"))
            .Sum(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
    }

    public async Task<SidecarProcess> AddSidecarAsync(string id, string service, params string[] options)
    {
        var app = await FakeApp.SayingAsync(id);
        _running.Push(app);
        var roots = _folder.File("roots.pem");
        await File.WriteAllTextAsync(roots, await Http.GetStringAsync(At(0, "/v1/connect/ca/roots?pem=true")));
        var sidecar = await SidecarProcess.StartAsync(
            id, _folder.Path, string.Join(',', Enumerable.Range(0, Size).Select(Servers.GrpcAddress)),
            [
                "--service", service, "--service-id", id, "--service-port", $"{app.Port}", "--outbound-addr", "127.0.0.1:0",
                "--token", Token, "--ca-cert", roots, .. options,
            ]);
        _running.Push(sidecar);
        await sidecar.WaitUntilReadyAsync();
        return sidecar;
    }

    public void AssertNoServerHasExited()
    {
        for (var server = 0; server < Size; server++)
            Servers.Process(server).ThrowIfEnded();
        Assert.All(_caps, cap => Assert.Equal(0, cap.OomKills));
    }

    public async ValueTask DisposeAsync()
    {
        while (_running.TryPop(out var running))
            await running.DisposeAsync();
        _caps.ForEach(cap => cap.Dispose());
        Http.Dispose();
        _folder.Dispose();
    }
}
