using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.EndToEnd.Tests.Library;

/// <summary>
/// The callers lib-web and side-web and the HTTP services lib-api and side-api, on a real server. Those named lib have the library, and the
/// others have sidecars. The ingress gateway edge leads to lib-api. Apps fail the path /fail, and intentions deny /admin.
/// </summary>
internal sealed class MixedMesh : IAsyncDisposable
{
    public static readonly string[] Callers = ["lib-web", "side-web"];
    public static readonly string[] Services = ["lib-api", "side-api"];

    private readonly Dictionary<string, LibraryApp> _libraries = [];
    private readonly Dictionary<(string Caller, string Service), HttpClient> _clients = [];

    private MixedMesh(MeshHarness harness) => Harness = harness;

    public MeshHarness Harness { get; }

    /// <summary>The mTLS port of lib-api.</summary>
    public int InboundPort { get; } = FreePorts.Next();

    /// <summary>A client for each caller and each service that it reaches.</summary>
    public IReadOnlyDictionary<(string Caller, string Service), HttpClient> Clients => _clients;

    public static async Task<MixedMesh> StartAsync(params string[] serverOptions)
    {
        var mesh = new MixedMesh(await MeshHarness.StartAsync(serverOptions));
        try
        {
            await mesh.BuildAsync();
            return mesh;
        }
        catch
        {
            await mesh.DisposeAsync();
            throw;
        }
    }

    public static Task RespondAsync(HttpContext http)
    {
        http.Response.StatusCode = http.Request.Path == "/fail" ? 500 : 200;
        return http.Response.WriteAsync("hello");
    }

    /// <summary>Starts lib-web or lib-api, with the cache that it had before.</summary>
    public async Task<LibraryApp> StartLibraryAsync(string service)
    {
        var settings = Harness.LibrarySettings(
            service, ("CacheDir", Path.Combine(Harness.Folder, service)), ("InboundAddr", $"127.0.0.1:{InboundPortOf(service)}"));
        var app = _libraries[service] = await LibraryApp.StartAsync(settings, RespondAsync);
        await app.WaitUntilJoinedAsync();
        foreach (var called in Callers.Contains(service) ? Services : [])
            _clients[(service, called)] = app.CreateClient(called);
        return app;
    }

    public async Task StopLibraryAsync(string service)
    {
        _libraries.Remove(service, out var app);
        await app!.StopAsync();
        await app.DisposeAsync();
    }

    public LibraryApp Library(string service) => _libraries[service];

    public async Task<int> StatusAsync(string caller, string service, string path = "/")
    {
        using var response = await _clients[(caller, service)].GetAsync(path);
        return (int)response.StatusCode;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _clients.Values)
            client.Dispose();
        foreach (var app in _libraries.Values)
            await app.DisposeAsync();
        await Harness.DisposeAsync();
    }

    private int InboundPortOf(string service) => service == "lib-api" ? InboundPort : 0;

    private int AddPortClient(string caller, string service)
    {
        var port = FreePorts.Next();
        _clients[(caller, service)] = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
        return port;
    }

    /// <summary>It makes no call, so a test knows of all that there were.</summary>
    private async Task BuildAsync()
    {
        var server = Harness.Server;
        await server.PutAsync("/v1/config", new { Kind = "proxy-defaults", Name = "global", Config = new { protocol = "http" } });
        object[] permissions = [new { Action = "deny", HTTP = new { PathPrefix = "/admin" } }];
        foreach (var service in Services)
        {
            var sources = Callers.Append("edge").Select(caller => new { Name = caller, Permissions = permissions });
            await server.PutAsync("/v1/config", new { Kind = "service-intentions", Name = service, Sources = sources });
            await Harness.ExtendConnectTimeoutAsync(service);
        }

        var app = Harness.Keep(await FakeApp.StartAsync(RespondAsync));
        await Harness.AddSidecarAsync("side-api", "side-api", app.Port);
        await StartLibraryAsync("lib-api");
        await Task.WhenAll(Services.Select(Harness.WaitUntilHealthyAsync));

        var upstreams = Services.SelectMany(service => (string[])["--upstream", $"{service}:{AddPortClient("side-web", service)}"]);
        await Harness.AddSidecarAsync("side-web", "side-web", app.Port, [.. upstreams]);
        await StartLibraryAsync("lib-web");

        var routed = new { Name = "lib-api", Hosts = (string[])["*"] };
        var listener = new { Port = AddPortClient("edge", "lib-api"), Protocol = "http", Services = new[] { routed } };
        await server.PutAsync("/v1/config", new { Kind = "ingress-gateway", Name = "edge", Listeners = new[] { listener } });
        await Harness.AddGatewayAsync("ingress", "edge");
    }
}
