using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Konsul.Mesh.Releases;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>The service "old" behind a sidecar of the previous release and "new" behind a current one. Each calls the other.</summary>
internal sealed class MixedSidecars(string grpcAddress) : IAsyncDisposable
{
    public static readonly string[] Services = ["old", "new"];

    private readonly TemporaryFolder _folder = new();
    private readonly DisposalStack _running = new();
    private readonly Dictionary<string, string[]> _options = [];
    private readonly Dictionary<string, SidecarProcess> _sidecars = [];
    private readonly Dictionary<string, int> _upstreamPorts = Services.ToDictionary(service => service, _ => FreePorts.Next());

    /// <summary>A connection that opens before its sidecar learns of a change from tcp to http stays a TCP relay, without routes.</summary>
    private readonly HttpClient _client = new(new SocketsHttpHandler { PooledConnectionLifetime = TimeSpan.FromSeconds(1) });

    public SidecarProcess this[string service] => _sidecars[service];

    public static string PeerOf(string service) => Services.Single(other => other != service);

    public string CacheOf(string service) => _folder.File($"{service}-cache");

    public async Task StartAsync(AdminClient api)
    {
        foreach (var service in Services)
        {
            var app = await EchoApp.StartAsync(service);
            _running.Keep(app);
            var token = await api.FieldAsync(
                "SecretID", HttpMethod.Put, "/v1/acl/token", $$"""{"ServiceIdentities": [{"ServiceName": "{{service}}"}]}""");
            await api.PutAsync("/v1/config", $$"""{"Kind": "service-resolver", "Name": "{{service}}", "ConnectTimeout": "2m"}""");
            _options[service] =
            [
                "--service", service, "--service-port", $"{app.Port}", "--token", token, "--cache-dir", CacheOf(service),
                "--upstream", $"{PeerOf(service)}:{_upstreamPorts[service]}", "--outbound-addr", "127.0.0.1:0", "--drain-timeout", "1s",
                "--inbound-addr", $"127.0.0.1:{FreePorts.Next()}",
            ];
            await LaunchAsync(service, service == "old" ? PreviousRelease.Folder : Programs.Folder);
        }

        await Eventually.HoldsAsync("the checks of both services pass", () => CriticalChecksAsync(api));
    }

    /// <summary>Kills the sidecar and starts the current build with the same options and cache.</summary>
    public async Task UpgradeAsync(string service)
    {
        this[service].Process.Send(Signal.Kill);
        await this[service].Process.WaitForExitAsync();
        await LaunchAsync(service, Programs.Folder);
    }

    /// <summary>Calls the peer through the sidecar of <paramref name="caller"/> until the response has the status.</summary>
    public Task UntilAsync(string caller, HttpStatusCode status, string path = "/") =>
        Eventually.HoldsAsync($"{caller} gets {status} from {PeerOf(caller)}{path}", async () =>
        {
            this[caller].Process.ThrowIfEnded();
            using var response = await _client.GetAsync($"http://127.0.0.1:{_upstreamPorts[caller]}{path}");
            var body = await response.Content.ReadAsStringAsync();
            return response.StatusCode == status && (status != HttpStatusCode.OK || body == PeerOf(caller))
                ? null
                : $"{response.StatusCode} {body}";
        });

    /// <summary>In both directions: calls succeed, a deny intention stops them, and an allow intention restores them.</summary>
    public async Task AssertCallsFollowIntentionsAsync(AdminClient api)
    {
        foreach (var caller in Services)
        {
            foreach (var (action, status) in new[] { ("deny", HttpStatusCode.Forbidden), ("allow", HttpStatusCode.OK) })
            {
                var path = $"/v1/connect/intentions/exact?source={caller}&destination={PeerOf(caller)}";
                await api.PutAsync(path, $$"""{"Action": "{{action}}"}""");
                await UntilAsync(caller, status);
            }
        }
    }

    /// <summary>Sends an HTTP request over a raw connection, for services with the protocol tcp.</summary>
    public async Task<string> CallOverTcpAsync(string caller)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, _upstreamPorts[caller]);
        await client.GetStream().WriteAsync("GET / HTTP/1.0\r\n\r\n"u8.ToArray());
        using var reader = new StreamReader(client.GetStream());
        return await reader.ReadToEndAsync().WaitAsync(Eventually.DefaultTimeout);
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        foreach (var sidecar in _sidecars.Values)
        {
            TestContext.Current.TestOutputHelper?.WriteLine($"--- {sidecar.Process.Name}\n{sidecar.Process.Output}");
            sidecar.Process.Send(Signal.Kill);
        }

        await _running.DisposeAsync();
        _folder.Dispose();
    }

    /// <returns>Null if both services have none.</returns>
    private static async Task<string?> CriticalChecksAsync(AdminClient api)
    {
        var critical = JsonNode.Parse(await api.GetAsync("/v1/health/state/critical"))!.AsArray();
        var instances = critical.Select(check => (string)check!["ServiceID"]!);
        var isOurs = instances.Any(instance => Services.Any(service => instance.StartsWith($"{service}-", StringComparison.Ordinal)));
        return isOurs ? critical.ToJsonString() : null;
    }

    private async Task LaunchAsync(string service, string programs)
    {
        _sidecars[service] = await SidecarProcess.StartFromAsync(programs, service, _folder.Path, grpcAddress, _options[service]);
        _running.Keep(this[service]);
        await this[service].WaitUntilReadyAsync();
    }
}
