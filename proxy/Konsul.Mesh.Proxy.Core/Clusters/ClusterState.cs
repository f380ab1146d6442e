using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.LoadBalancing;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;
using Endpoint = Konsul.Mesh.Model.Snapshots.Endpoint;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>The runtime state of an upstream cluster. Requests read <see cref="Model"/> without a lock; updates take one.</summary>
internal partial class ClusterState
{
    /// <summary>The number of endpoints sampled to initialize a new endpoint's share counter.</summary>
    private const int Sample = 16;

    private readonly IdentityState _identity;
    private readonly ProxyEngineOptions _options;
    private readonly MeshMetrics _metrics;
    private readonly TimeProvider _time;
    private readonly IRandom _random;
    private readonly ILogger _log;
    private readonly MeshDialer _dialer;
    private readonly Lock _writer = new();
    private readonly RoundRobinCounter _turns;
    private readonly ulong _proxy;
    private ClusterModelBuilder _models;
    private HealthChecker? _checker;
    private volatile ClusterModel _model;
    private volatile ClusterState[] _failover = [];
    private volatile string? _allowEpoch;
    private volatile CircuitBreaker? _circuit;
    private bool _isRedirected;

    /// <summary>Starts without endpoints; <see cref="Update"/> adds them. <paramref name="sourceService"/> labels the metrics.</summary>
    /// <remarks><paramref name="deferMetrics"/> exports no series until the cluster is used: a pod knows many and calls few.</remarks>
    public ClusterState(
        Cluster config, string sourceService, MeshDialer dialer, IdentityState identity, ProxyEngineOptions options,
        MeshMetrics metrics, TimeProvider time, IRandom random, ILogger log, bool deferMetrics = false)
    {
        (_dialer, _identity, _options, _metrics, _time, _random, _log) = (dialer, identity, options, metrics, time, random, log);
        _turns = new RoundRobinCounter(random.Next(int.MaxValue));
        _proxy = StableHash.Of(options.SubsetKey);
        _models = new ClusterModelBuilder(Place.Unknown, _proxy, _turns, time.TimestampFrequency);
        _model = ClusterModelBuilder.Empty(config);
        _shares = new LocalityWeights(Ticks(ReturnHold));
        _circuit = deferMetrics ? null : Activate();
        Traffic = TrafficRecorders.ForCluster(metrics, sourceService, config);
    }

    public ClusterModel Model => _model;

    public UpstreamSeries Upstream => Circuit.Metrics;

    public PeerCredentials? Credentials => _identity.Current;

    public TrafficRecorders Traffic { get; }

    public CircuitBreaker Circuit => _circuit ?? Parent?.Circuit ?? Activate();

    /// <summary>For one host of a Destination, the cluster whose limits and metrics it shares.</summary>
    public ClusterState? Parent { get; init; }

    /// <summary>Null until the first use of a cluster whose metrics are deferred.</summary>
    public CircuitBreaker? ActiveCircuit => _circuit;

    /// <summary>Failover targets in order, used while this cluster has no healthy endpoint. Failover is not transitive.</summary>
    public ClusterState[] Failover
    {
        get => _failover;
        set => _failover = value;
    }

    /// <summary>Unique to each uninterrupted period of <see cref="Cluster.AllowsAllRequests"/>; null outside of one.</summary>
    public string? AllowEpoch => _allowEpoch;

    /// <summary>Computes the request's hash for <see cref="Pick"/>.</summary>
    public HashResult HashOf(IHeaderReader request, ReadOnlySpan<char> query, IPAddress? client) =>
        _model.Hash?.Of(request, query, client, _random) ?? default;

    public ulong? HashOf(EndPoint? client) => _model.Hash?.OfConnection(client);

    /// <summary>Applies a new configuration. Endpoints whose address is unchanged keep their connections and statistics.</summary>
    public void Update(Cluster config, ImmutableArray<Endpoint> endpoints, Place? own = null)
    {
        own ??= Place.Unknown;
        IReadOnlyCollection<EndpointState> gone;
        lock (_writer)
        {
            _allowEpoch = config.AllowsAllRequests ? _allowEpoch ?? Guid.NewGuid().ToString() : null;
            var old = _model;
            if (old.Source == endpoints && old.Config == config && _models.Own == own)
            {
                return;
            }

            if (_models.Own != own)
            {
                _models = new ClusterModelBuilder(own, _proxy, _turns, _time.TimestampFrequency);
            }

            var leastPass = LeastPass(old.Loads);
            var since = old.Endpoints.Length == 0 ? 0 : _time.GetTimestamp();
            var next = _models.Next(old, config, endpoints, (endpoint, target) => Create(endpoint, target, leastPass, since), out gone);
            Forget(gone);
            SilentEndpoints.Update(old, next);
            _circuit?.Limits = config.Limits;
            Publish(next);
            if (old.Config.HealthCheck != config.HealthCheck || (_checker is null && config.HealthCheck is not null))
            {
                _checker?.Dispose();
                _checker = config.HealthCheck is { } check ? new HealthChecker(this, check, _identity, _time, _random) : null;
                if (_checker is null)
                {
                    ClearHealthChecks();
                }
            }
        }

        foreach (var endpoint in gone)
        {
            endpoint.Retire();
        }
    }

    public void RetireStale(PeerCredentials? current)
    {
        foreach (var endpoint in _model.Endpoints)
        {
            endpoint.RetireStale(current);
        }
    }

    /// <summary>Keeps the model, so that a request that was just routed here can still pick an endpoint.</summary>
    public void Retire()
    {
        lock (_writer)
        {
            _checker?.Dispose();
            _checker = null;
        }

        foreach (var endpoint in _model.Endpoints)
        {
            endpoint.Retire();
        }

        _metrics.Upstreams.Remove(_model.Config.Name);
        _metrics.Retries.Remove(_model.Config.Name);
        _metrics.Mirrors.Remove(_model.Config.Name);
    }

    /// <summary>Reports whether no route or failover leads to its own endpoints.</summary>
    public void SetRedirected(bool isRedirected)
    {
        lock (_writer)
        {
            _isRedirected = isRedirected;
            ReportEndpoints();
        }
    }

    private CircuitBreaker Activate()
    {
        lock (_writer)
        {
            var config = _model.Config;
            _circuit ??= new CircuitBreaker(_metrics.Upstreams.For(config.Name), _time.TimestampFrequency, _random)
            {
                Limits = config.Limits,
            };
            ReportEndpoints();
            return _circuit;
        }
    }

    private void ReportEndpoints()
    {
        if (_circuit?.Metrics is { } series)
        {
            var total = _model.Endpoints.Length - _model.Silent.Length;
            series.Total.Set(total);
            series.Healthy.Set(total - _excluded.Count(e => !e.Endpoint.IsSilent));
            series.Ejected.Set(_excluded.Count);
            series.Redirected.Set(_isRedirected || _model.Config.Destination is not null ? 1 : 0);
        }
    }

    private static double LeastPass(EndpointLoad[] loads)
    {
        var least = loads.Length == 0 ? 0 : loads[0].Pass;
        for (var i = 0; i < loads.Length; i += Math.Max(1, loads.Length / Sample))
        {
            least = Math.Min(least, loads[i].Pass);
        }

        return least;
    }

    private EndpointState Create(Endpoint endpoint, PeerTarget target, double pass, long since)
    {
        var load = new EndpointLoad(_options.Balancing, _time.TimestampFrequency, _time.GetTimestamp(), endpoint.Weight)
        {
            Key = StableHash.Of(endpoint.Id),
            Pass = pass,
            Since = since,
        };
        return new EndpointState(this, endpoint, target, load, _dialer, _options, _time, _random, _log);
    }

    private long Ticks(TimeSpan span) => (long)(span.TotalSeconds * _time.TimestampFrequency);
}
