using System.Net;
using System.Net.Security;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.LoadBalancing;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>An endpoint's load statistics and connections, kept while its address is unchanged.</summary>
internal sealed class EndpointState(
    ClusterState cluster, Endpoint endpoint, PeerTarget target, EndpointLoad load,
    MeshDialer dialer, ProxyEngineOptions options, TimeProvider time, IRandom random, ILogger log)
{
    /// <summary>The local gateways learn that a far one has left when this proxy does. This allows for their being slower.</summary>
    private static readonly TimeSpan GatewayLag = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private volatile PeerLink? _link;
    private volatile Endpoint _endpoint = endpoint;
    private volatile string _lastDialError = "";
    private volatile bool _isOpaque;
    private ReachabilityMonitor? _reachability;

    /// <summary>When a far gateway left that the link may pass through; null if none has.</summary>
    private long? _gatewayLeftAt;
    private bool _retired;
    private bool _isProbing;

    /// <summary>The snapshot's endpoint. Fields that do not affect connections may change.</summary>
    public Endpoint Endpoint
    {
        get => _endpoint;
        set
        {
            var farGateways = _endpoint.FarGateways;
            if (farGateways.Length > 0 && farGateways.Split(' ').Except(value.FarGateways.Split(' ')).Any())
            {
                lock (_lock)
                {
                    _gatewayLeftAt = time.GetTimestamp();
                }
            }

            _endpoint = value;
        }
    }

    /// <summary>The owning cluster, which after failover differs from the one that the request was routed to.</summary>
    public ClusterState Cluster => cluster;

    public OutlierCounters Failures { get; } = new();

    public ConnectionVolume Volume { get; } = new();

    /// <summary>Guarded by the cluster, like <see cref="IsGone"/>.</summary>
    public HealthCheckCounter Checks { get; } = new();

    public bool IsGone { get; set; }

    public PeerTarget Target => target;

    /// <inheritdoc cref="PeerTarget.RewrittenHost"/>
    public string? RewrittenHost { get; } = target.RewrittenHost;

    public EndpointLoad Load => load;

    public EndpointHealth Health => load.Health;

    /// <inheritdoc cref="ProxyEngineOptions.TransportTime"/>
    public TimeProvider TransportTime => dialer.TransportTime;

    /// <summary>Created on first use, since most endpoints of a large mesh are never called.</summary>
    public ReachabilityMonitor Reachability =>
        _reachability ?? Interlocked.CompareExchange(ref _reachability, new(this, dialer, time, log), null) ?? _reachability;

    public bool IsRetired => Volatile.Read(ref _retired);

    /// <summary>Whether its instance gets no new calls. A held endpoint is also retired on its release, when another takes over.</summary>
    public bool IsWithdrawn => IsRetired && !IsReleased;

    /// <summary>Whether it was held and is withdrawn, as after a rejection. Its proxy then closes its connections and streams.</summary>
    public bool MayShedCalls => Cluster.IsHeld && IsWithdrawn;

    private bool IsReleased =>
        Cluster is { IsHeld: true, Parent: { } released } && released.Model.Endpoints.Any(other => other.Endpoint.Id == Endpoint.Id);

    /// <summary>How the SNI names it at a mesh gateway.</summary>
    public string SniLabel => field ??= ServiceSni.InstanceLabel(_endpoint.Id);

    /// <summary>Counts a request as active, for load balancing and metrics, until <see cref="EndRequest"/>.</summary>
    /// <returns>True when the request probes an endpoint that has been unresponsive.</returns>
    public bool BeginRequest(long now)
    {
        cluster.Upstream.Active.Inc();
        Reachability.Watch();
        return load.Begin(now);
    }

    public void EndRequest()
    {
        cluster.Upstream.Active.Dec();
        load.End();
    }

    /// <summary>Records the head of a response for load balancing and outlier detection.</summary>
    /// <returns>True when the outcome is in the trailers, so that <see cref="ObserveGrpcEnd"/> must follow.</returns>
    public bool ObserveHead(int status, bool isGrpc, int? grpcStatus, long now)
    {
        if (isGrpc && grpcStatus is null && status == (int)HttpStatusCode.OK)
        {
            Health.OnStreamBegan();
            return true;
        }

        cluster.Observe(this, Outcomes.OfHead(status, grpcStatus), now, hasErrorStatus: Outcomes.IsError(status, grpcStatus));
        return false;
    }

    public void ObserveGrpcEnd(int? grpcStatus, ResponseFlag flag, bool hasData, long now)
    {
        if (Outcomes.OfGrpcEnd(grpcStatus, flag, hasData) is { } outcome)
        {
            cluster.Observe(this, outcome, now, hasErrorStatus: grpcStatus > 0);
        }
    }

    /// <summary>Requests that waited for a handshake have no latency sample: it would measure connection setup instead of load.</summary>
    public void RecordLatency(long? latency, bool isError, long now)
    {
        if (latency is { } elapsed)
        {
            load.RecordResponse(elapsed, isError, now);
        }
        else
        {
            Health.OnResponse(now);
        }
    }

    /// <summary>For a call that did not reach the app. Calls that fail together count as one connect failure.</summary>
    public void BackOff(long now)
    {
        if (!Health.IsBackedOff(now))
        {
            Health.OnConnectFailed(now, random.NextDouble());
        }
    }

    /// <summary>Finds out, like a TCP health check, whether the app accepts connections again.</summary>
    public async Task ProbeAppAsync(PeerCredentials credentials)
    {
        if (Interlocked.Exchange(ref _isProbing, true))
        {
            return;
        }

        try
        {
            var fallback = HealthProbe.FallbackOf(cluster.Model.Config);
            await using var stream = await dialer.DialAsync(target, credentials, fallback, TlsRules.HealthCheck, default);
            await ConnectReply.ReceiveAsync(stream, TransportTime);
            Health.OnAppReached();
        }
        catch (DialException)
        {
            BackOff(time.GetTimestamp());
        }
        finally
        {
            Volatile.Write(ref _isProbing, false);
        }
    }

    /// <summary>Opens a connection and records the outcome.</summary>
    public async Task<Stream> DialAsync(
        PeerCredentials credentials, SslApplicationProtocol protocol, CancellationToken cancellation, SslApplicationProtocol? preferred =
        null,
        bool sendsFirst = false, string? sni = null, bool isEncrypted = false)
    {
        var start = time.GetTimestamp();
        if (Reachability.IsAbandoned)
        {
            // A pool resends a request on a new connection to the same endpoint, and would wait for the connect timeout.
            BackOff(start);
            throw new DialException($"{target} does not respond.");
        }

        try
        {
            var named = sni is null ? target : target with { Sni = sni };
            named = isEncrypted ? named.WithoutOrigination() : named;
            named = Reachability.HandshakeTimeout is { } timeout ? named with { HandshakeTimeout = timeout } : named;
            var stream = await dialer.DialAsync(named, credentials, protocol, preferred, cancellation, sendsFirst);
            if (protocol == SslApplicationProtocol.Http2 && stream is PeerStream relay && relay.Protocol == TlsRules.KonsulTcp)
            {
                relay.IsOpaque = true;
                await AwaitAppAsync(relay, cancellation);
            }

            Health.OnConnected();
            Reachability.DialSucceeded(stream is PeerStream { IsMultiplexed: true } shared ? shared : null);
            _lastDialError = "";
            cluster.Upstream.ConnectDuration.Observe(time.GetElapsedTime(start).TotalSeconds);
            if (preferred == TlsRules.Kmux && cluster.Model.Config.Protocol == ServiceProtocol.Auto
                && stream is PeerStream { IsOpaque: false } peer)
            {
                peer.IsOpaque = _isOpaque = peer.NegotiatedApplicationProtocol != preferred
                    && (_isOpaque || await DeclinesHttp11Async(credentials));
            }

            return stream;
        }
        catch (DialException e)
        {
            if (target.Outside is not null && _lastDialError != e.Message)
            {
                // Only an operator can fix a failing external service. Repeats of the same error are not logged.
                log.LogWarning("{Cluster}: {Reason}", cluster.Model.Config.Name, e.Message);
            }

            _lastDialError = e.Message;
            cluster.Upstream.ConnectFailures.Inc();
            Reachability.DialFailed(start);
            Health.OnConnectFailed(time.GetTimestamp(), random.NextDouble());
            if (_endpoint.IsSilent && e.Reason.Length == 0)
            {
                throw new DialException(e.Message, e.InnerException) { Reason = cluster.EmptyReason };
            }

            throw;
        }
    }

    /// <summary>Holds the link for one request; the caller releases it.</summary>
    public PeerLink AcquireLink(PeerCredentials credentials)
    {
        while (true)
        {
            var link = _link;
            if (link is null || !ReferenceEquals(link.Credentials, credentials))
            {
                if (Replace(link, credentials, out link))
                {
                    return link;
                }
            }

            if (link.TryAcquire())
            {
                return link;
            }
        }
    }

    /// <summary>
    /// Closes connections as soon as their last request has ended, if they were made with other credentials or may pass through a mesh
    /// gateway that has left. That gateway cannot ask for this itself, because it sees only TLS.
    /// </summary>
    public void RetireStale(PeerCredentials? current)
    {
        lock (_lock)
        {
            var hasLostGateway = _gatewayLeftAt is { } leftAt && time.GetElapsedTime(leftAt) >= GatewayLag;
            _gatewayLeftAt = hasLostGateway ? null : _gatewayLeftAt;
            if (_link is { } link && (hasLostGateway || !ReferenceEquals(link.Credentials, current)))
            {
                _link = null;
                link.Release();
            }
        }
    }

    /// <summary>Stops pooling connections to a removed endpoint. In-flight requests finish normally.</summary>
    public void Retire()
    {
        lock (_lock)
        {
            _retired = true;
            _link?.Release();
            _link = null;
        }
    }

    /// <summary>Waits until a peer that relays requests as TCP has reached its app, and closes the connection otherwise.</summary>
    private async Task AwaitAppAsync(PeerStream relay, CancellationToken cancellation)
    {
        try
        {
            await ConnectReply.ReceiveAsync(relay, TransportTime, cancellation);
        }
        catch (DialException)
        {
            await relay.DisposeAsync();
            cancellation.ThrowIfCancellationRequested();
            throw;
        }
    }

    /// <summary>
    /// Consul's built-in proxy selects h2 and then relays bytes to an app that may not speak it. A peer that does terminate HTTP also
    /// selects http/1.1, or fails the handshake.
    /// </summary>
    private async Task<bool> DeclinesHttp11Async(PeerCredentials credentials)
    {
        try
        {
            await using var probe = await dialer.DialAsync(target, credentials, SslApplicationProtocol.Http11, null, default);
            return ((SslStream)probe).NegotiatedApplicationProtocol == default;
        }
        catch (DialException)
        {
            return false;
        }
    }

    /// <returns>True when <paramref name="link"/> is already held for the caller.</returns>
    private bool Replace(PeerLink? seen, PeerCredentials credentials, out PeerLink link)
    {
        lock (_lock)
        {
            if (_link is { } other && !ReferenceEquals(other, seen))
            {
                link = other;
                return false;
            }

            link = new PeerLink(this, credentials, options, dialer.Sockets, time);
            if (_retired)
            {
                // The endpoint was removed just after it was picked, so the link serves only this request.
                return true;
            }

            _link?.Release();
            _link = link;
            return false;
        }
    }
}
