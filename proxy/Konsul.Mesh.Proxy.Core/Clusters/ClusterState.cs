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
internal class ClusterState
{
    /// <summary>The number of endpoints sampled to initialize a new endpoint's share counter.</summary>
    private const int Sample = 16;

    /// <summary>Bounds the attempts that <see cref="PickExtra"/> adds.</summary>
    private const int MaxConnectAttempts = 16;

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
    private readonly ExcludedEndpoints _excluded;
    private readonly OutlierDetector _outliers;
    private readonly ActiveHealthChecks _healthChecks;
    private readonly EmptyClusterLog _emptyLog;
    private readonly EndpointWait _wait;
    private ClusterModelBuilder _models;
    private volatile ClusterModel _model;
    private volatile ClusterState[] _failover = [];
    private volatile string? _allowEpoch;
    private volatile CircuitBreaker? _circuit;
    private volatile ClusterState? _primary;
    private volatile HeldEndpoints? _held;
    private bool _isRedirected;

    /// <summary>Whether a request since the last sweep has kept away from endpoints that refuse connections.</summary>
    private volatile bool _avoidsRefusing;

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
        _excluded = new ExcludedEndpoints(time);
        _outliers = new OutlierDetector(this, _excluded, time, random, log);
        _healthChecks = new ActiveHealthChecks(this, _excluded, identity, time, random, log);
        _emptyLog = new EmptyClusterLog(time, log);
        _wait = new EndpointWait(time);
        _circuit = deferMetrics ? null : Activate();
        Traffic = TrafficRecorders.ForCluster(metrics, sourceService, config);
    }

    public ClusterModel Model => _model;

    public UpstreamSeries Upstream => Circuit.Metrics;

    public PeerCredentials? Credentials => _identity.Current;

    public TrafficRecorders Traffic { get; init; }

    public CircuitBreaker Circuit => _circuit ?? Parent?.Circuit ?? Activate();

    /// <summary>For one host of a Destination or for held endpoints, the cluster whose limits and metrics it shares.</summary>
    public ClusterState? Parent { get; init; }

    /// <summary>Whether it is the cluster of another's <see cref="HeldEndpoints"/>.</summary>
    public bool IsHeld { get; init; }

    /// <summary>Null unless it has held endpoints. Only the applier of snapshots sets it.</summary>
    public HeldEndpoints? Held
    {
        get => _held;
        set => _held = value;
    }

    /// <summary>Null until the first use of a cluster whose metrics are deferred.</summary>
    public CircuitBreaker? ActiveCircuit => _circuit;

    /// <summary>Failover targets in order, used while this cluster has no healthy endpoint. Failover is not transitive.</summary>
    public ClusterState[] Failover
    {
        get => _failover;
        set => _failover = value;
    }

    /// <summary>The cluster that last failed over to this one.</summary>
    public ClusterState? Primary
    {
        get => _primary;
        set => _primary = value;
    }

    /// <summary>Whether its calls have more than one endpoint to go to.</summary>
    public bool HasChoice => _model.Endpoints.Length > 1 || _failover.Length > 0 || _primary is not null;

    /// <summary>Whether a retry would find an endpoint that is believed to work.</summary>
    public bool HasUsableEndpoint => FailoverChain.HasUsableEndpoint(this, _time.GetTimestamp())
        || (_primary is { } primary && FailoverChain.HasUsableEndpoint(primary, _time.GetTimestamp()));

    /// <summary>From the server; empty if an endpoint is ready, or if the server does not say.</summary>
    public string EmptyReason
    {
        get;
        set
        {
            if (field != value)
            {
                _wait.OnChanged();
            }

            field = value;
        }
    } = "";

    /// <summary>Unique to each uninterrupted period of <see cref="Cluster.AllowsAllRequests"/>; null outside of one.</summary>
    public string? AllowEpoch => _allowEpoch;

    /// <summary>Computes the request's hash for <see cref="Pick"/>.</summary>
    public HashResult HashOf(IHeaderReader request, ReadOnlySpan<char> query, IPAddress? client) =>
        _model.Hash?.Of(request, query, client, _random) ?? default;

    public ulong? HashOf(EndPoint? client) => _model.Hash?.OfConnection(client);

    /// <summary>Picks an endpoint of the best <see cref="Rank"/>, and among equals follows the failover order.</summary>
    /// <param name="tried">The endpoints already tried.</param>
    /// <param name="bodyLength">In bytes; null if unknown.</param>
    /// <returns>Null when nothing is left to try.</returns>
    public EndpointState? Pick(ulong? hash, ReadOnlySpan<EndpointLoad?> tried, long? bodyLength = 0)
    {
        var call = new Candidates { Loads = [], Hash = hash, Tried = tried, Now = _time.GetTimestamp(), Random = _random };
        if (bodyLength is null || bodyLength > _options.RetryBufferBytes)
        {
            call = call with { IsUnreplayable = true };
            if (!_avoidsRefusing)
            {
                _avoidsRefusing = true;
            }
        }

        // With a Service's session affinity, all calls of this proxy are alike.
        var held = _held;
        if (held is not null && tried.IsEmpty && held.PickShare(call, hash ?? (_model.Affinity is null ? null : _proxy)) is { } onTrial)
        {
            return onTrial;
        }

        var endpoint = FailoverChain.Pick(this, call);
        if (held is null)
        {
            return endpoint;
        }

        // Held endpoints stand in for those that are gone or cannot be reached, but retry no call that a released one has answered.
        var isOutOfReach = endpoint is null
            ? tried.IsEmpty || call.FollowsConnectFailure || _model.Endpoints.Length == 0
            : endpoint.Health.SuspicionAt(call.Now, isRetry: !tried.IsEmpty) >= Suspicion.FailedBefore;
        return isOutOfReach ? held.PickLastResort(call, instead: endpoint) : endpoint;
    }

    /// <summary>
    /// For a call that has used up its attempts without being processed. It goes on only to endpoints with no connect failure, so an outage
    /// costs each endpoint about one extra attempt.
    /// </summary>
    public EndpointState? PickExtra(ulong? hash, ReadOnlySpan<EndpointLoad?> tried) =>
        tried is [.., { Health.ConnectFailures: > 0 }] and { Length: < MaxConnectAttempts }
        && Pick(hash, tried) is { Health: { ConnectFailures: 0, IsUnreachable: false } } endpoint
            ? endpoint
            : null;

    /// <summary>Whether a call for which <see cref="Pick"/> found nothing should try again soon; see <see cref="EndpointWait"/>.</summary>
    public bool AwaitsEndpoint(long callStarted) => EmptyReason.Length > 0 && _wait.Allows(callStarted);

    /// <summary>Logs why <see cref="Pick"/> found nothing, and returns the message for the client.</summary>
    public string ReportEmpty() => _emptyLog.Report(_model, EmptyReason);

    /// <summary>Records a request's outcome for load balancing and outlier detection.</summary>
    /// <param name="hasErrorStatus">Includes statuses such as 404 and 429, which are successes for outlier detection.</param>
    public void Observe(EndpointState endpoint, Outcome outcome, long now, bool hasErrorStatus = false)
    {
        endpoint.Load.RecordOutcome(isError: hasErrorStatus || outcome != Outcome.Success);
        var onProbation = endpoint.Health.IsOnProbation;
        if (onProbation && outcome == Outcome.Success)
        {
            endpoint.Health.OnSuccess();
        }

        var rules = _model.Config.OutlierDetection;
        if (endpoint.Failures.Add(outcome, rules, onProbation, now / _time.TimestampFrequency) is { } reason
            && (rules.EnforcingPercent >= 100 || _random.Next(100) < rules.EnforcingPercent))
        {
            lock (_writer)
            {
                _outliers.Eject(endpoint, reason, now);
            }
        }
    }

    /// <summary>Records the result of an active health check.</summary>
    public void RecordHealthCheck(EndpointState endpoint, bool healthy, ActiveHealthCheck check, CancellationToken stopped = default)
    {
        lock (_writer)
        {
            if (!stopped.IsCancellationRequested)
            {
                _healthChecks.Record(endpoint, healthy, check);
            }
        }
    }

    /// <summary>Call it every second.</summary>
    public void Sweep()
    {
        // Where no request can be replayed, none would find out that an endpoint is back.
        if (_avoidsRefusing && HasChoice && Credentials is { } credentials)
        {
            _avoidsRefusing = false;
            FailoverChain.ProbeRefusing(this, credentials, _time.GetTimestamp());
        }

        lock (_writer)
        {
            _outliers.Sweep(_time.GetTimestamp());
            if (_circuit is not null)
            {
                SilentEndpoints.Sweep(_model);
            }

            if (_model.Tiers.Length > 1)
            {
                Republish();
            }
        }
    }

    /// <summary>Shows requests a change of the excluded endpoints. The caller holds the lock.</summary>
    public void Republish() => Publish(_model);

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
            _excluded.Forget(gone);
            SilentEndpoints.Update(old, next);
            _circuit?.Limits = config.Limits;
            Publish(next);
            _healthChecks.Configure(config.HealthCheck);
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
            _healthChecks.Stop();
        }

        _held?.Cluster.Retire();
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

    private void Publish(ClusterModel model)
    {
        _model = _excluded.ApplyTo(model, hasFailover: _failover.Length > 0, _models.Own);
        ReportEndpoints();
    }

    private CircuitBreaker Activate()
    {
        lock (_writer)
        {
            var config = _model.Config;
            _circuit ??= new CircuitBreaker(_metrics.Upstreams.For(config.Name), _time)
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
            series.Healthy.Set(total - _excluded.All.Count(e => !e.Endpoint.IsSilent));
            series.Ejected.Set(_excluded.All.Count);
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
}
