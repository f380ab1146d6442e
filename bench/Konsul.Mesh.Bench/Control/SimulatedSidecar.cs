using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Proxy.Sidecar.Registration;
using Konsul.Mesh.Proxy.Sidecar.Reporting;
using Konsul.Mesh.Wire.Directories;
using Konsul.Mesh.Wire.Streaming;
using Microsoft.Extensions.Logging.Abstractions;
using ProxyNode = Konsul.Mesh.Wire.V1.ProxyNode;

namespace Konsul.Mesh.Bench.Control;

/// <summary>
/// konsul-proxy's control plane client without a data plane or an app: its own TLS connection, self-registration, discovery stream,
/// traffic reports, failover and rebalancing.
/// </summary>
internal sealed class SimulatedSidecar : IAsyncDisposable
{
    private static readonly ShardPool Shards = new();

    private readonly TaskCompletionSource _configured = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _loops = [];
    private readonly TimeProvider _time;
    private readonly ServerPool _servers;
    private readonly ProxyNode _node;
    private readonly SelfRegistration _registration;
    private readonly DiscoveryClient _discovery;
    private readonly TrafficReporter _reporter;
    private volatile ProxySnapshot _snapshot = ProxySnapshot.Empty;
    private volatile ReportTarget? _firstTarget;
    private Expectation? _expectation;

    /// <param name="servers">The sidecar takes ownership of it.</param>
    public SimulatedSidecar(ServiceOptions service, ServerPool servers, IReportSource reports, TimeProvider time)
    {
        (_servers, _time, _node) = (servers, time, NodeOf(service));
        _discovery = new DiscoveryClient(new DiscoveryClientOptions
        {
            Node = _node,
            Servers = servers.Addresses,
            Dial = servers.Dial,
            Headers = () => servers.Headers,
            Apply = Apply,
            UsesDirectory = true,
            Shards = Shards,
            Time = time,
        });
        var (api, log) = (new ServerApi(servers, service.Namespace, time) { Discovery = _discovery }, NullLogger.Instance);
        _registration = new SelfRegistration(
            service, service.Id!, HostAddress.Configured(service.Address!), SimulatedMesh.InboundPort, api, time, log)
        {
            Unavailability = () => null,
            OnRegistered = _ => _discovery.RetryNow(),
            Probe = (_, _, _) => Task.FromResult<string?>(null),
            PollsHealth = false,
        };
        _reporter = new TrafficReporter(
            reports, _node, servers.Keepalive, () => ReportTarget.Of(servers, State) ?? _firstTarget, time, log);
        _discovery.ConnectionChanged += _reporter.OnTargetChanged;
    }

    public DiscoveryState State => _discovery.State;

    /// <summary>Whether its server accepts its reports and the heartbeats in them.</summary>
    public bool IsReporting => _servers.Keepalive.AcceptedFor > TimeSpan.Zero;

    public static ProxyNode NodeOf(ServiceOptions service) => new()
    {
        Node = service.Id,
        ProxyId = QualifiedName.Of(service.Namespace, RegistrationBody.SidecarId(service.Id!)),
        Features = { ProxyFeatures.Current },
    };

    /// <summary>Registers, and stays alive through a report stream until <see cref="SubscribeAsync"/>.</summary>
    public async Task RegisterAsync()
    {
        // Registering on the stream's connection saves a handshake that konsul-proxy makes.
        Prefer(_discovery.Server);
        _loops.Add(_registration.RunAsync(_stop.Token));
        await _registration.Registered;
        Prefer(_servers.Addresses[0]);
        _firstTarget = new ReportTarget(_servers.Link(_discovery.Server).Invoker, _servers.Credential, default);
        _reporter.OnTargetChanged();
    }

    /// <summary>Returns once the sidecar has its configuration, with the services that it calls.</summary>
    public async Task SubscribeAsync(IReadOnlyCollection<string> called)
    {
        _loops.Add(new StreamRebalancer(_servers, _discovery, _node, _time).RunAsync(_stop.Token));
        _loops.Add(_discovery.RunAsync(_stop.Token));
        await _configured.Task;
        _firstTarget = null;
        _loops.Add(new ServerMonitor(_servers, _discovery, _discovery.RetryNow, _time).RunAsync(_stop.Token));
        await _discovery.Services.LoadServicesAsync(called);
    }

    /// <summary>The timestamp at which the next matching snapshot is applied. The test also gets the snapshot in force now.</summary>
    public Task<long> Expect(Func<ProxySnapshot, ProxySnapshot, bool> test)
    {
        var expectation = new Expectation(_snapshot, test, new TaskCompletionSource<long>());
        Volatile.Write(ref _expectation, expectation);
        return expectation.Met.Task;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_loops).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _servers.Dispose();
        await _reporter.DisposeAsync();
        _stop.Dispose();
    }

    private void Prefer(string server)
    {
        while (_servers.Preferred != server)
            _servers.Avoid(_servers.Preferred);
    }

    private ValueTask<string?> Apply(ProxySnapshot snapshot)
    {
        _snapshot = snapshot;
        _configured.TrySetResult();
        if (Volatile.Read(ref _expectation) is { Met.Task.IsCompleted: false } expected && expected.Test(expected.Before, snapshot))
            expected.Met.SetResult(_time.GetTimestamp());
        return default;
    }

    private sealed record Expectation(ProxySnapshot Before, Func<ProxySnapshot, ProxySnapshot, bool> Test, TaskCompletionSource<long> Met);
}
