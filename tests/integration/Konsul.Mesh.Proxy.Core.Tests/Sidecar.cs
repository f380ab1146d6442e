using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Core.Tests;

/// <summary>An engine with an identity and a snapshot that grows by small steps, as a control plane would make it.</summary>
/// <remarks>
/// It has the memory limit and the event loops of the chart's sidecar. For the tests that do not choose, variables select another mode:
/// PROXY_LIMITS=none removes the limit, KONSUL_KMUX=false puts HTTP/2 between the sidecars,
/// KONSUL_EVENT_LOOPS=0 lets the thread pool carry the connections, and KONSUL_FASTEST_LANE=pipeline keeps requests off the fast path.
/// </remarks>
internal sealed class Sidecar : IAsyncDisposable
{
    private static readonly bool UsesKmux = Environment.GetEnvironmentVariable("KONSUL_KMUX") != "false";

    /// <summary>The HTTP version between two sidecars.</summary>
    public static readonly string HopProtocol = UsesKmux ? "HTTP/1.1" : "HTTP/2";

    private static readonly int Loops =
        int.TryParse(Environment.GetEnvironmentVariable("KONSUL_EVENT_LOOPS"), CultureInfo.InvariantCulture, out var loops)
            ? loops
            : ProxyLimits.SidecarEventLoops;

    /// <summary>A timeout that no test should reach.</summary>
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(5);

    private readonly CertFactory _certs;
    private readonly MetricRegistry _registry = new(TimeProvider.System);
    private readonly EngineMemory? _memory;
    private ProxySnapshot _snapshot;

    private Sidecar(CertFactory certs, string service, ProxyEngineOptions? options, IExternalServiceIdentities? outside, TimeProvider? time)
    {
        _certs = certs;
        Service = service;
        Identity = new StaticIdentitySource(certs.Identity(service));
        Metrics = new MeshMetrics(_registry);
        options ??= LongTimeouts;
        if (options.Buffers == LongTimeouts.Buffers)
        {
            _memory = new EngineMemory("sidecar");
            options = options with { Buffers = _memory.Budget };
        }

        options = options with { StartSpanExporter = Otlp.SpanExporter.Start };
        Engine = new ProxyEngine(options, Identity, NullLoggerFactory.Instance, Metrics, time, outside: outside);
        _snapshot = new ProxySnapshot { Version = 0, Service = service };
    }

    /// <summary>The defaults, with timeouts long enough for a busy machine. Tests of a timeout set their own.</summary>
    /// <remarks>Each sidecar replaces their budget with one of its own. A test that needs a certain one sets Buffers.</remarks>
    public static ProxyEngineOptions LongTimeouts { get; } = new()
    {
        DetectionTimeout = Long,
        EventLoops = Loops,
        HandshakeTimeout = Long,
        LocalConnectTimeout = Long,
        LocalIdleTimeout = Long,
        UseKmux = UsesKmux,
        FastestLane = Enum.Parse<Lane>(Environment.GetEnvironmentVariable("KONSUL_FASTEST_LANE") ?? nameof(Lane.Fast), ignoreCase: true),
    };

    /// <summary><see cref="LongTimeouts"/> without a memory limit, in every mode.</summary>
    public static ProxyEngineOptions Unlimited => LongTimeouts with { Buffers = new BufferBudget() };

    public string Service { get; }

    public ProxyEngine Engine { get; }

    public StaticIdentitySource Identity { get; }

    public MeshMetrics Metrics { get; }

    public MetricRegistry Registry => _registry;

    public int InboundPort => Port("inbound");

    /// <param name="options">Default: <see cref="LongTimeouts"/>.</param>
    /// <param name="outside">For a terminating gateway.</param>
    /// <param name="time">A manual clock must start at the current time, because it validates certificates.</param>
    public static async Task<Sidecar> StartAsync(
        CertFactory certs, string service, ProxyEngineOptions? options = null, IExternalServiceIdentities? outside = null,
        TimeProvider? time = null)
    {
        var sidecar = new Sidecar(certs, service, options, outside, time);
        await sidecar.Engine.StartAsync();
        return sidecar;
    }

    /// <summary>A sidecar that allows all callers to reach its app.</summary>
    public static async Task<Sidecar> ForAppAsync(
        CertFactory certs, string service, int appPort, ServiceProtocol protocol = ServiceProtocol.Auto, ProxyEngineOptions? options = null, TimeProvider? time = null)
    {
        var sidecar = await StartAsync(certs, service, options, time: time);
        await sidecar.MustApplyAsync(s => s with
        {
            Inbound = new InboundListener { Address = "127.0.0.1", Port = 0, Protocol = protocol, LocalAddress = "127.0.0.1", LocalPort = appPort },
            Intentions = Policy(service, IntentionAction.Allow),
        });
        return sidecar;
    }

    public static IntentionPolicy Policy(string destination, IntentionAction defaultAction, params Intention[] intentions) =>
        IntentionPolicy.Compile(destination, intentions, defaultAction);

    public static Intention Deny(string source, string destination) =>
        new() { Id = "deny-1", SourceName = source, DestinationName = destination, Action = IntentionAction.Deny };

    public async Task<string?> ApplyAsync(Func<ProxySnapshot, ProxySnapshot> change)
    {
        var next = change(_snapshot) with { Version = _snapshot.Version + 1 };
        var refusal = await Engine.ApplyAsync(next);
        if (refusal is null)
        {
            _snapshot = next;
        }

        return refusal;
    }

    public async Task MustApplyAsync(Func<ProxySnapshot, ProxySnapshot> change) => Assert.Null(await ApplyAsync(change));

    /// <summary>A local port that leads to <paramref name="destination"/>; returns it.</summary>
    public async Task<int> AddUpstreamAsync(
        string destination, ServiceProtocol protocol, params (string Id, int Port)[] endpoints) =>
        await AddUpstreamAsync(destination, protocol, _certs.Id(destination), endpoints);

    public async Task<int> AddUpstreamAsync(string destination, ServiceProtocol protocol, SpiffeId identity, params (string Id, int Port)[] endpoints)
    {
        var name = $"{destination}.default.dc1";
        var cluster = new Cluster
        {
            Name = name,
            Service = destination,
            Datacenter = "dc1",
            Sni = ServiceSni.ForService(destination, "dc1", identity.TrustDomain),
            Identity = identity,
            Protocol = protocol,
            ConnectTimeout = Long,
        };
        await MustApplyAsync(s => s with
        {
            Clusters = s.Clusters.SetItem(name, cluster),
            Endpoints = s.Endpoints.SetItem(name, Endpoints(endpoints)),
            Outbound = s.Outbound.Add(new OutboundListener
            {
                Name = $"upstream:{destination}",
                Address = "127.0.0.1",
                Port = 0,
                Protocol = protocol,
                Cluster = name,
            }),
        });
        return Port($"upstream:{destination}");
    }

    /// <summary>Adds an HTTP upstream whose one instance has no sidecar.</summary>
    /// <returns>Its cluster.</returns>
    public async Task<string> AddUnmeshedUpstreamAsync(string destination, int port)
    {
        var cluster = $"{destination}.default.dc1";
        var instance = new Model.Snapshots.Endpoint(destination, "127.0.0.1", port, 1) { IsPlaintext = true };
        await AddUpstreamAsync(destination, ServiceProtocol.Http);
        await MustApplyAsync(s => s with { Endpoints = s.Endpoints.SetItem(cluster, [instance]) });
        return cluster;
    }

    public Task SetEndpointsAsync(string destination, params (string Id, int Port)[] endpoints) =>
        MustApplyAsync(s => s with { Endpoints = s.Endpoints.SetItem($"{destination}.default.dc1", Endpoints(endpoints)) });

    /// <summary>The lines of its metrics that begin so.</summary>
    public List<string> MetricLines(string name)
    {
        var page = MetricsPage.ScrapeAsync(_registry).GetAwaiter().GetResult();
        return [.. page.ToString().Split('\n').Where(l => l.StartsWith(name, StringComparison.Ordinal)).Order(StringComparer.Ordinal)];
    }

    /// <summary>Requests that have ended in it.</summary>
    public long RequestsIn(Lane lane) => (long)Metrics.Lanes.Requests(lane.ToString().ToLowerInvariant()).Value;

    /// <summary>Waits until exactly this many requests have ended, in all lanes together.</summary>
    /// <remarks>
    /// A request is counted just before its connection is free again, and one that arrives in between counts as pipelined. So this also
    /// waits for each event loop to finish what it is doing.
    /// </remarks>
    public async Task EndedAsync(int requests)
    {
        await Eventually.HoldsAsync("the requests are counted", () => Task.FromResult(Enum.GetValues<Lane>().Sum(RequestsIn) == requests));
        for (var loop = 0; loop < Loops; loop++)
        {
            await Engine.Sockets.SwitchToLoop(loop);
        }

        await Task.Yield();
    }

    public int Port(string listener) => Engine.Describe().Listeners.Single(l => l.Name == listener).Port;

    /// <summary>A client of one upstream, as an app has it.</summary>
    public static HttpClient Client(int port, Action<SocketsHttpHandler>? configure = null)
    {
        var handler = new SocketsHttpHandler { UseProxy = false };
        configure?.Invoke(handler);
        return new HttpClient(handler) { BaseAddress = new Uri($"http://127.0.0.1:{port}"), DefaultRequestVersion = HttpVersion.Version11, Timeout = Long };
    }

    /// <summary>Makes it an ingress gateway that sends every host to the upstream api.</summary>
    /// <returns>The port.</returns>
    public async Task<int> AddIngressAsync(bool usesTls)
    {
        var port = new IngressPort(0, ServiceProtocol.Http, usesTls ? new() { Enabled = true } : null, [new("*", "api.default.dc1")]);
        await MustApplyAsync(s => s with { Gateway = new() { Address = "127.0.0.1", Ingress = [port] } });
        return Port("ingress:0");
    }

    public async ValueTask DisposeAsync()
    {
        await Engine.DisposeAsync();
        await (_memory?.DisposeAsync() ?? ValueTask.CompletedTask);
        _registry.Dispose();
    }

    private static ImmutableArray<Endpoint> Endpoints((string Id, int Port)[] endpoints) =>
        [.. endpoints.Select(e => new Endpoint(e.Id, "127.0.0.1", e.Port, 1))];
}
