using System.Net.Http.Json;
using System.Runtime.Versioning;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.ConfigurationSize;

/// <summary>The service api, and one proxy that calls it from a cgroup with the limit of the chart's sidecar.</summary>
[SupportedOSPlatform("linux")]
internal sealed class CappedMesh : IAsyncDisposable
{
    public const string Capped = "capped";

    /// <summary>Further upstreams, each with one instance that is never called.</summary>
    public static readonly string[] Others = [.. "abcdefghijklmnopqrstuvwx".Select(letter => $"other-{letter}")];

    private readonly MeshHarness _mesh;
    private readonly HttpClient _client = new();
    private readonly int _port = FreePorts.Next();
    private MemoryCap? _cap;
    private string[] _role = [];

    private CappedMesh(MeshHarness mesh) => _mesh = mesh;

    public ServerProcess Server => _mesh.Server;

    public string Folder => _mesh.Folder;

    public SidecarProcess Proxy { get; private set; } = null!;

    public static async Task<CappedMesh> StartAsync()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "memory cgroups need root");
        var mesh = new CappedMesh(await MeshHarness.StartAsync());
        await mesh.Server.PutAsync("/v1/config", new { Kind = "proxy-defaults", Name = "global", Config = new { protocol = "http" } });
        await mesh._mesh.AddSidecarAsync("api", "api", mesh._mesh.Keep(await FakeApp.SayingAsync("api")).Port);
        await Task.WhenAll(Others.Select(service => mesh.RegisterAsync(service, 0)));
        return mesh;
    }

    public Task RegisterAsync(string service, int instance) => Server.PutAsync("/v1/catalog/register", new
    {
        Node = $"node-{instance}",
        Address = $"127.1.{instance / 250}.{1 + (instance % 250)}",
        Service = new
        {
            ID = $"{service}-{instance}",
            Service = $"{service}-sidecar-proxy",
            Kind = "connect-proxy",
            Port = 1,
            Proxy = new { DestinationServiceName = service },
        },
    });

    /// <param name="isTransparent">Whether its upstreams come in a directory, and are loaded at their first call.</param>
    public async Task AddSidecarAsync(bool isTransparent = false)
    {
        var upstreams = Others.Append("api").SelectMany(service => new[] { "--upstream", $"{service}:{FreePorts.Next()}" });
        if (isTransparent)
        {
            var capture = new { OutboundListenerPort = FreePorts.Next() };
            await WriteAsync(new { Kind = "service-defaults", Name = Capped, Mode = "transparent", TransparentProxy = capture });
            upstreams = [];
        }

        var app = _mesh.Keep(await FakeApp.SayingAsync(Capped));
        string[] listeners = ["--inbound-addr", "127.0.0.1:0", "--outbound-addr", $"127.0.0.1:{_port}", .. upstreams];
        _role = ["--service", Capped, "--service-port", $"{app.Port}", .. listeners];
        await StartProxyAsync(ProxyLimits.SmallSidecarMebibytes);
        await Proxy.WaitUntilReadyAsync();
    }

    /// <summary>It too has only a sidecar's limit.</summary>
    public async Task AddGatewayAsync()
    {
        var parent = new { Service = Capped, Datacenter = "dc1" };
        var listeners = new[] { new { Name = "http", Port = _port } };
        var rules = new[] { new { Splits = new[] { new { Service = "api", Weight = 100 } } } };
        await WriteAsync(
            new { Kind = "attached-listeners", Name = Capped, Parent = parent, Listeners = listeners },
            new { Kind = "attached-route", Name = "any", Parent = parent, Listeners = (string[])["http"], Rules = rules });
        _role = ["--kind", "ingress", "--service", Capped, "--listen", "127.0.0.1"];
        await StartProxyAsync(ProxyLimits.SmallSidecarMebibytes);
        await Proxy.WaitUntilReadyAsync();
    }

    /// <summary>Replaces the proxy by one in a new cgroup. It does not wait until that is ready.</summary>
    public async Task StartProxyAsync(int mebibytes)
    {
        await StopProxyAsync();
        _cap = MemoryCap.TryCreate($"konsul-capped-{Guid.NewGuid():N}", mebibytes + ExtraForJit());
        Assert.SkipWhen(_cap is null, "this machine allows no memory cgroup");
        var launcher = Path.Combine(Folder, "konsul-proxy");
        await File.WriteAllTextAsync(launcher, $"#!/bin/sh\n{_cap.Join} && exec '{Programs.Proxy}' \"$@\"\n");
        File.SetUnixFileMode(launcher, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        Proxy = _role[0] == "--kind"
            ? await SidecarProcess.StartGatewayFromAsync(Folder, Capped, Folder, Server.GrpcAddress, _role)
            : await SidecarProcess.StartUnconfiguredFromAsync(Folder, Capped, Folder, Server.GrpcAddress, _role);
    }

    public static int ExtraForJit() => ProxyLauncher.UsesJit(Programs.Proxy) ? ProxyLimits.JitMebibytes : 0;

    public async Task WriteAsync(params object[] entries)
    {
        foreach (var entry in entries)
        {
            await Server.PutAsync("/v1/config", entry);
        }
    }

    /// <summary>Makes a change, and waits until the proxy has answered all that it was sent.</summary>
    /// <returns>The reason of its NACK; null if there is none.</returns>
    public async Task<string?> ChangeAsync(Func<Task> change)
    {
        var before = await StreamAsync();
        await change();
        var last = before;
        await Eventually.HoldsAsync("the proxy has answered", async () =>
        {
            AssertAlive();
            var previous = last;
            last = await StreamAsync();
            return last is { IsAnswered: true } && last != before && last == previous;
        });
        return last?.Nack;
    }

    public async Task<HttpResponseMessage> CallAsync(string service, string path = "/", string? cookie = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://127.0.0.1:{_port}{path}") { Headers = { Host = service } };
        if (cookie is not null)
        {
            request.Headers.Add("Cookie", cookie);
        }

        return await _client.SendAsync(request);
    }

    /// <summary>Calls api, and reads the admin pages that show the whole configuration.</summary>
    public async Task AssertServesAsync()
    {
        using var response = await CallAsync("api");
        Assert.Equal("api", await response.Content.ReadAsStringAsync());
        foreach (var page in (string[])["/config_dump", "/clusters?format=json", "/metrics"])
        {
            await using var body = await Proxy.Admin.GetStreamAsync(page);
            await body.CopyToAsync(Stream.Null);
        }

        AssertAlive();
    }

    public ProgramProcess Ctl(params string[] arguments) =>
        ProgramProcess.Start("konsulctl", Programs.Ctl, [.. arguments, "--address", $"http://127.0.0.1:{Server.HttpPort}"]);

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await StopProxyAsync();
        await _mesh.DisposeAsync();
    }

    private void AssertAlive()
    {
        Proxy.Process.ThrowIfEnded();
        Assert.Equal(0, _cap!.OomKills);
    }

    private async Task StopProxyAsync()
    {
        if (Proxy is not null)
        {
            await (Proxy.Process.HasExited ? Task.CompletedTask : Proxy.Process.EndAsync(Signal.Kill));
            await Proxy.DisposeAsync();
        }

        _cap?.Dispose();
    }

    /// <returns>Null while the proxy is not connected.</returns>
    private async Task<StreamState?> StreamAsync()
    {
        var proxies = await Server.Http.GetFromJsonAsync<JsonArray>("/v1/mesh/proxies");
        if (proxies!.FirstOrDefault(proxy => (string?)proxy!["Service"] == Capped) is not { } stream)
        {
            return null;
        }

        var types = stream["Resources"]!.AsArray();
        var sent = types.Sum(type => (long)type!["Sent"]!);
        var answered = types.Sum(type => (long)type!["Acked"]! + (long)type["Nacked"]!);
        var nack = types.Select(type => (string)type!["LastNackError"]!).FirstOrDefault(error => error.Length > 0);
        return new StreamState($"{stream["ConnectedSince"]}", sent, sent == answered, nack);
    }

    private sealed record StreamState(string Since, long Sent, bool IsAnswered, string? Nack);
}
