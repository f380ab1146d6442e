using System.Globalization;
using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Traffic;
using Konsul.Mesh.Model;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Bench.Control;

/// <summary>
/// The layout of a simulated mesh, and an operator's writes to it. Its services share a namespace and its proxies are transparent, so
/// each holds them all. Intentions allow only the calls that are made.
/// </summary>
/// <param name="services">How many services make calls.</param>
internal sealed class SimulatedMesh(int services) : IDisposable
{
    public const int InstancesPerService = 10;
    public const int InboundPort = 21_000;
    public const string Namespace = "shop";

    /// <summary>The service that all call.</summary>
    public const int Popular = 0;

    private const int AppPort = 8080;
    private const int ReportSeconds = 5;

    /// <summary>Two operations each, of the 128 that a transaction may have.</summary>
    private const int InstancesPerTransaction = 60;

    private readonly HttpClient _client = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(30) };

    public string ManagementToken { get; } = Guid.NewGuid().ToString();

    /// <summary>The server that takes the writes.</summary>
    public Uri? Api { get; set; }

    public int Services => services;

    public static string NameOf(int service) => SimulatedTraffic.NameOf(service);

    public static string QualifiedNameOf(int service) => QualifiedName.Of(Namespace, NameOf(service));

    public static ServiceOptions InstanceOf(int service, int instance) => new(
        QualifiedNameOf(service), $"{NameOf(service)}-{instance}", AppPort, $"127.{1 + (service >> 8)}.{service & 255}.{1 + instance}",
        "http", []);

    public IEnumerable<int> CalledBy(int service) => new[] { Popular, (service + 1) % services, (service + 2) % services }.Distinct();

    /// <summary>Both ends report each edge. The callers of <see cref="Popular"/> are divided among its instances.</summary>
    public List<EdgeReport> EdgesOf(int service, int instance) =>
    [
        .. CalledBy(service).Select(called => SimulatedTraffic.Edge(service, called, ReportSeconds, inbound: false, $"{Namespace}/")),
        .. CallersOf(service).Where(caller => service != Popular || caller % InstancesPerService == instance)
            .Select(caller => SimulatedTraffic.Edge(caller, service, ReportSeconds, inbound: true, $"{Namespace}/")),
    ];

    /// <summary>Sidecars that start afterwards find their endpoints in the catalog, so that their start causes no pushes.</summary>
    public async Task CreateAsync(CancellationToken cancel)
    {
        await SetDefaultsAsync(cancel);
        await RegisterAsync(Enumerable.Range(0, services), InstancesPerService, cancel);
        await Parallel.ForAsync(0, services, cancel, async (s, token) =>
            await SetIntentionsAsync(NameOf(s), s == Popular ? ["*"] : CallersOf(s).Select(NameOf), "allow", token));
    }

    public Task SetDefaultsAsync(CancellationToken cancel, string mode = "transparent") => SendAsync(
        HttpMethod.Put, "config", new { Kind = "proxy-defaults", Name = "global", Mode = mode, Config = new { protocol = "http" } },
        cancel);

    /// <summary>Adds instances to the catalog, each on a node of its own.</summary>
    public async Task RegisterAsync(IEnumerable<int> added, int instances, CancellationToken cancel, int first = 0)
    {
        foreach (var some in added.SelectMany(_ => Enumerable.Range(first, instances), InstanceOf).Chunk(InstancesPerTransaction))
            await SendAsync(HttpMethod.Put, "txn", some.SelectMany(Registration), cancel);
    }

    /// <summary>Adds or removes one more instance of a service, which has no simulated sidecar.</summary>
    public Task SetExtraInstanceAsync(int service, bool exists, CancellationToken cancel) => exists
        ? RegisterAsync([service], 1, cancel, InstancesPerService)
        : SendAsync(HttpMethod.Put, "catalog/deregister", new { Node = InstanceOf(service, InstancesPerService).Id }, cancel);

    public async Task<string> CreateTokenAsync(int service, CancellationToken cancel)
    {
        var body = new { ServiceIdentities = new[] { new { ServiceName = QualifiedNameOf(service) } } };
        return (string)(await SendAsync(HttpMethod.Put, "acl/token", body, cancel))!["SecretID"]!;
    }

    public Task SetIntentionsAsync(string destination, IEnumerable<string> sources, string action, CancellationToken cancel) =>
        ConfigureAsync(
            new { Kind = "service-intentions", Name = destination, Sources = sources.Select(s => new { Name = s, Action = action }) },
            cancel);

    public Task SetRouterAsync(int service, string prefix, CancellationToken cancel)
    {
        var route = new { Match = new { HTTP = new { PathPrefix = prefix } }, Destination = new { RequestTimeout = "5s" } };
        return ConfigureAsync(new { Kind = "service-router", Name = NameOf(service), Routes = new[] { route } }, cancel);
    }

    public Task ConfigureAsync(object entry, CancellationToken cancel) =>
        SendAsync(HttpMethod.Put, $"config?ns={Namespace}", entry, cancel);

    /// <summary>The modify index of every check of a service instance.</summary>
    public async Task<Dictionary<(string Node, string Id), long>> ReadChecksAsync(CancellationToken cancel) =>
        (await SendAsync(HttpMethod.Get, $"health/state/any?ns={Namespace}", null, cancel))!.AsArray()
            .Where(c => (string?)c!["ServiceID"] is { Length: > 0 })
            .ToDictionary(c => ((string)c!["Node"]!, (string)c["CheckID"]!), c => (long)c!["ModifyIndex"]!);

    /// <summary>The value of a metric that has one series.</summary>
    public async Task<long> ReadGaugeAsync(Uri server, string name, CancellationToken cancel)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(server, "/metrics"));
        request.Headers.Add("X-Consul-Token", ManagementToken);
        using var response = await _client.SendAsync(request, cancel);
        var lines = (await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(cancel)).Split('\n');
        var sample = lines.Single(line => line.Split(' ', '{')[0] == name);
        return long.Parse(sample.Split(' ')[^1], CultureInfo.InvariantCulture);
    }

    public void Dispose() => _client.Dispose();

    private static IEnumerable<object> Registration(ServiceOptions instance)
    {
        var (id, name, address) = (instance.Id, instance.BareName, instance.Address);
        var sidecar = new
        {
            Kind = "connect-proxy",
            ID = $"{id}-sidecar-proxy",
            Service = $"{name}-sidecar-proxy",
            Namespace,
            Address = address,
            Port = InboundPort,
            Proxy = new { DestinationServiceName = name, DestinationServiceID = id, LocalServicePort = AppPort },
        };
        yield return new { Node = new { Verb = "set", Node = new { Node = id, Address = address } } };
        yield return new { Service = new { Verb = "set", Node = id, Service = sidecar } };
    }

    private IEnumerable<int> CallersOf(int service) =>
        (service == Popular ? Enumerable.Range(0, services) : [service - 1, (service + services - 2) % services])
        .Distinct().Where(caller => CalledBy(caller).Contains(service));

    public async Task<JsonNode?> SendAsync(HttpMethod method, string path, object? body, CancellationToken cancel)
    {
        using var request = new HttpRequestMessage(method, new Uri(Api!, path));
        request.Headers.Add("X-Consul-Token", ManagementToken);
        request.Content = body is null ? null : JsonContent.Create(body, options: JsonSerializerOptions.Default);
        using var response = await _client.SendAsync(request, cancel);
        var text = await response.Content.ReadAsStringAsync(cancel);
        return response.IsSuccessStatusCode
            ? JsonNode.Parse(text)
            : throw new HttpRequestException($"{method} {path}: {(int)response.StatusCode} {text}");
    }
}
