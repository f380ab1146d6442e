using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;
using Xunit.Sdk;
using Xunit.v3;
using static FrameworkTests.Processes;

[assembly: AssemblyFixture(typeof(FrameworkTests.Sites))]
[assembly: Parallelization(Mode = ParallelMode.None)]

namespace FrameworkTests;

/// <summary>The app twice: without the library, and with it behind an ingress gateway.</summary>
public sealed class Sites : IAsyncLifetime
{
    /// <summary>It differs from the gateway's address, so an app can only have it from the connection or a forwarded header.</summary>
    public const string ClientAddress = "127.0.0.7";

    private const string AnyPort = "127.0.0.1:0";

    private readonly Uri _server = new($"http://127.0.0.1:{FreePort()}");
    private readonly string _grpcAddress = $"127.0.0.1:{FreePort()}";

    public Processes Programs { get; } = new();

    public Uri Unmeshed { get; } = new($"http://127.0.0.1:{FreePort()}");

    public Uri Meshed { get; } = new($"http://127.0.0.1:{FreePort()}");

    /// <summary>The probe port of the meshed back.</summary>
    public Uri Probes { get; } = new($"http://127.0.0.1:{FreePort()}");

    public int RedisPort { get; } = FreePort();

    private string TokenFile => Path.Combine(Programs.Folder, "token");

    /// <summary>It has cookies of its own, like a new browser.</summary>
    public static HttpClient ClientOf(Uri site) => new(CreateHandler()) { BaseAddress = site };

    public static SocketsHttpHandler CreateHandler() => new()
    {
        UseProxy = false,
        ConnectCallback = async (context, cancellation) =>
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(IPAddress.Parse(ClientAddress), 0));
            await socket.ConnectAsync(context.DnsEndPoint, cancellation);
            return new NetworkStream(socket, ownsSocket: true);
        },
    };

    public async ValueTask InitializeAsync()
    {
        await File.WriteAllTextAsync(TokenFile, "unused");
        StartUnmeshed();
        await StartMeshedAsync();
        foreach (var site in new[] { Unmeshed, Meshed })
        {
            await Programs.EventuallyAsync(() => ClientOf(site).GetStringAsync("/call/up"));
        }
    }

    public Task ConfigureAsync(object entry) => Programs.EventuallyAsync(async () =>
    {
        using var response = await ClientOf(_server).PutAsJsonAsync("/v1/config", entry, JsonSerializerOptions.Default);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
    });

    public Task AllowAsync(string source, string destination) => ConfigureAsync(
        new { Kind = "service-intentions", Name = destination, Sources = new[] { new { Name = source, Action = "allow" } } });

    /// <summary>The configuration with which an app in the process of the tests joins the mesh.</summary>
    public Dictionary<string, string?> SettingsOf(string service) => new()
    {
        ["Konsul:Mesh:Enabled"] = "true",
        ["Konsul:Mesh:Service"] = service,
        ["Konsul:Mesh:Server"] = _grpcAddress,
        ["Konsul:Mesh:InboundAddr"] = AnyPort,
        ["Konsul:Mesh:TokenFile"] = TokenFile,
    };

    /// <summary>Starts another process in the role back, as an instance of this service.</summary>
    public void StartBack(string name, string service) => StartApp("back", name, [.. ArgumentsOf(service)]);

    public ValueTask DisposeAsync()
    {
        Programs.Dispose();
        return default;
    }

    private static string Konsul(string program) => Path.Combine(Variable("KONSUL_BIN"), program);

    private void StartUnmeshed()
    {
        var (back, grpc) = ($"http://127.0.0.1:{FreePort()}", $"http://127.0.0.1:{FreePort()}");
        StartApp(
            "back", "plain", "--WithLibrary=false", $"--Kestrel:Endpoints:http:Url={back}", $"--Kestrel:Endpoints:grpc:Url={grpc}",
            "--Kestrel:Endpoints:grpc:Protocols=Http2");
        StartApp("front", "plain", "--WithLibrary=false", $"--urls={Unmeshed}", $"--Back={back}", $"--BackGrpc={grpc}");
    }

    private async Task StartMeshedAsync()
    {
        Programs.Start("redis", "redis-server", "--bind", "127.0.0.1", "--port", $"{RedisPort}", "--save", "", "--dir", Programs.Folder);
        Programs.Start(
            "server", Konsul("konsul-server"), "--dev", "--default-intention-policy", "deny", "--data-dir", $"{Programs.Folder}/data",
            "--http-addr", _server.Authority, "--grpc-addr", _grpcAddress, "--dns-addr", AnyPort, "--raft-addr", AnyPort);
        await ConfigureAsync(new { Kind = "proxy-defaults", Name = "global", Config = new { protocol = "http" } });
        await AllowAsync("edge", "front");
        await AllowAsync("front", "back");
        var listener = new { Meshed.Port, Protocol = "http", Services = new[] { new { Name = "front", Hosts = (string[])["*"] } } };
        await ConfigureAsync(new { Kind = "ingress-gateway", Name = "edge", Listeners = new[] { listener } });
        Programs.Start(
            "edge", Konsul("konsul-proxy"), "gateway", "--kind", "ingress", "--service", "edge", "--server", _grpcAddress,
            "--listen", AnyPort, "--admin-addr", AnyPort, "--agent-addr", AnyPort);
        StartMember(
            "back", $"--Konsul:Mesh:HealthAddr={Probes.Authority}", $"--Konsul:Mesh:Redis=127.0.0.1:{RedisPort}",
            "--Konsul:Mesh:RedisTimeout=5s");
        StartMember("front", "--Back=http://back", "--BackGrpc=https://back");
    }

    private void StartMember(string role, params string[] settings) => StartApp(role, "meshed", [.. ArgumentsOf(role), .. settings]);

    private IEnumerable<string> ArgumentsOf(string service) =>
        SettingsOf(service).Where(setting => setting.Key != "Konsul:Mesh:Enabled").Select(setting => $"--{setting.Key}={setting.Value}");

    private void StartApp(string role, string site, params string[] settings) => Programs.Start(
        $"{site} {role}", "dotnet",
        ["bin/Debug/net11.0/App.dll", $"--Role={role}", $"--Database={Programs.Folder}/{site}.db", .. settings]);
}
