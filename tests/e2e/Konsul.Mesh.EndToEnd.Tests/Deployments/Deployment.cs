using System.Collections.Concurrent;
using System.Net.Http.Json;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Deployments;

/// <summary>Three servers with ACLs and default deny, and web calling two instances of api, each on a host of its own.</summary>
internal sealed class Deployment(Hosts hosts) : IAsyncDisposable
{
    public static readonly string[] Servers = ["s0", "s1", "s2"];
    public static readonly string[] Workloads = ["api0", "api1", "web0"];

    public const string RootToken = "8d2c1f0a-6c43-4d0e-9b7e-6f6a7f7e8d11";

    private readonly ConcurrentDictionary<string, (string Host, string Command, ProgramProcess Process)> _units = new();

    public Hosts Hosts => hosts;

    /// <summary>The app of web. It passes /peer to the upstream on port 9002, if there is one, and other paths to api.</summary>
    public HttpClient Web { get; } = hosts.Client("web0", 8080);

    /// <summary>Servers and sidecars by their host's name, others as KIND-HOST.</summary>
    public IEnumerable<string> Units => _units.Keys.Order();

    public ProgramProcess this[string unit] => _units[unit].Process;

    /// <summary>Starts a unit's process, given the unit, its host and its command.</summary>
    public Func<string, string, string, ProgramProcess> Launch { get; set; } = (_, host, command) => hosts.Start(host, command);

    public static string HostOf(string unit) => unit.Split('-')[^1];

    /// <summary>A sidecar's admin port, or the HTTP API of a server or an agent.</summary>
    public static int PortOf(string unit) => Workloads.Contains(unit) ? 9090 : 8500;

    public static async Task<Deployment> CreateAsync(params string[] otherHosts)
    {
        var machines = await TestHosts.CreateAsync([.. Servers, .. Workloads, .. otherHosts]);
        machines.OpensProxies = true;
        return new Deployment(machines);
    }

    /// <param name="engine">raft or etcd.</param>
    /// <param name="leafTtl">Of workload certificates.</param>
    public async Task StartServersAsync(string engine, string leafTtl = "1h")
    {
        Assert.SkipWhen(engine == "etcd" && EtcdMember.Program is null, "etcd is not installed");
        hosts.SetRecords("servers.test", [.. Servers.Select(s => hosts[s].Address)]);
        await File.WriteAllTextAsync(hosts.PathOf("kek"), Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));
        var log = engine == "etcd"
            ? $"--log etcd --etcd-endpoints {Each(s => $"{s}.test:2379")}"
            : "--bootstrap-expect 3 --join-token 0123456789abcdef --retry-join servers.test:7000";
        foreach (var host in Servers)
        {
            if (engine == "etcd")
            {
                Start($"etcd-{host}", host, $"etcd --name {host} --data-dir ~/etcd-{host} --logger zap --log-level error --pre-vote "
                    + $"--listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://{host}.test:2379 "
                    + $"--listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://{host}.test:2380 "
                    + $"--initial-cluster {Each(s => $"{s}=http://{s}.test:2380")}");
            }

            Start(host, host, $"konsul-server --data-dir ~/disk-{host}/data --ca-kek-file ~/kek --leaf-ttl {leafTtl} "
                + $"--drain-timeout 3s {log} "
                + $"--acl-enabled --initial-management-token {RootToken} --advertise-addr {host}.test");
        }

        await UntilAsync("the servers are ready", () => Task.WhenAll(Servers.Select(s => CallAsync(s, HttpMethod.Get, "/health/ready"))));
        await UntilAsync("web may call api", () => SetIntentionAsync("web", "api", "allow"));
    }

    /// <summary>With names, api1 reaches the servers through one name with three records, and is itself reached by name.</summary>
    public async Task StartWorkloadsAsync(bool useNames = true)
    {
        foreach (var host in Workloads)
        {
            var (service, token) = (host[..^1], "");
            await UntilAsync("a token is issued", async () => token = (string)JsonNode.Parse(await CallAsync(
                "s0", HttpMethod.Put, "/v1/acl/token", new { ServiceIdentities = new[] { new { ServiceName = service } } }))!["SecretID"]!);
            var options = useNames && host == "api1"
                ? "--server servers.test:8503 --service-address api1.test"
                : $"--server {Each(s => $"{s}.test:8503")}";
            hosts.StartApp(host, service == "web"
                ? "if ($uri = /peer) { proxy_pass http://127.0.0.1:9002; } proxy_pass http://127.0.0.1:9001"
                : $"if ($uri != /large) {{ return 200 {host}; }} root {hosts.PathOf("")}");
            Start(host, host, $"konsul-proxy sidecar --service {service} --service-port 8080 --protocol http --token {token} {options} "
                + $"--admin-addr 0.0.0.0:9090 --drain-timeout 3s "
                + (service == "web" ? $"--upstream api:9001 --cache-dir ~/disk-{host}/cache" : ""));
        }
    }

    public async Task StopAsync(string unit, Signal signal)
    {
        this[unit].ThrowIfEnded();
        this[unit].Send(signal);
        await this[unit].WaitForExitAsync();
    }

    public void Start(string unit, string host, string command) => _units[unit] = (host, command, Launch(unit, host, command));

    public string CommandOf(string unit) => _units[unit].Command;

    public void StartAgain(string unit) => Start(unit, _units[unit].Host, _units[unit].Command);

    public Task SetIntentionAsync(string source, string destination, string action) => CallAsync(
        "s0", HttpMethod.Put, $"/v1/connect/intentions/exact?source={source}&destination={destination}", new { Action = action });

    public async Task<string> CallAsync(string unit, HttpMethod method, string path, object? body = null)
    {
        using var client = hosts.Client(HostOf(unit), PortOf(unit));
        using var request = new HttpRequestMessage(method, path) { Content = body is null ? null : JsonContent.Create(body) };
        request.Headers.Add("X-Consul-Token", RootToken);
        client.Timeout = TimeSpan.FromSeconds(3);
        using var response = await client.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode ? text : throw new HttpRequestException($"{unit}{path}: {(int)response.StatusCode} {text}");
    }

    /// <summary>
    /// Every process is ready, every server takes writes and lists each workload as passing on its own node, a new intention reaches
    /// every sidecar, and requests succeed.
    /// </summary>
    public Task<TimeSpan> UntilServingAsync()
    {
        var marker = $"marker-{Guid.NewGuid():N}";
        return UntilAsync("everything serves", async () =>
        {
            foreach (var unit in _units.Values)
                unit.Process.ThrowIfEnded();
            await SetIntentionAsync(marker, "*", "deny");
            await Task.WhenAll(Servers.Select(async server =>
            {
                await CallAsync(server, HttpMethod.Get, "/health/ready");
                await CallAsync(server, HttpMethod.Put, $"/v1/kv/{server}", marker);
                string[] nodes = [.. await PassingAsync(server, "api"), .. await PassingAsync(server, "web")];
                Assert.True(nodes.SequenceEqual(Workloads), $"passing at {server}: {string.Join(' ', nodes)}");
            }));
            foreach (var host in Workloads)
            {
                await CallAsync(host, HttpMethod.Get, "/ready");
                await CallAsync(host, HttpMethod.Get, "/healthz");
                var configuration = await CallAsync(host, HttpMethod.Get, "/config_dump");
                Assert.True(configuration.Contains(marker, StringComparison.Ordinal), $"{host} lacks the newest intention");
            }

            for (var i = 0; i < 20; i++)
                Assert.StartsWith("api", await Web.GetStringAsync("/"), StringComparison.Ordinal);
        });
    }

    /// <summary>The nodes with a passing sidecar of the service.</summary>
    public async Task<string[]> PassingAsync(string server, string service) =>
    [
        .. JsonNode.Parse(await CallAsync(server, HttpMethod.Get, $"/v1/health/connect/{service}?passing"))!.AsArray()
            .Select(entry => (string)entry!["Node"]!["Node"]!),
    ];

    /// <summary>Retries until nothing is thrown, slowly enough to leave the programs their CPU. Logs what a long wait was for.</summary>
    public static async Task<TimeSpan> UntilAsync(string what, Func<Task> assertion)
    {
        var obstacle = "";
        var elapsed = await Eventually.HoldsAsync(what, async () =>
        {
            await Task.Delay(200);
            try
            {
                await assertion();
                return true;
            }
            catch (Exception e)
            {
                obstacle = e.Message;
                throw;
            }
        });
        if (elapsed > TimeSpan.FromSeconds(4))
            TestContext.Current.TestOutputHelper?.WriteLine($"waited {elapsed.TotalSeconds:0.0} s until {what}: {obstacle}");
        return elapsed;
    }

    public ValueTask DisposeAsync()
    {
        Web.Dispose();
        return hosts.DisposeAsync();
    }

    private static string Each(Func<string, string> ofServer) => string.Join(',', Servers.Select(ofServer));
}
