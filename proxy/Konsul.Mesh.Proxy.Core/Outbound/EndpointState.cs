using System.Net.Security;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Connections;
using Konsul.Mesh.Proxy.Core.Health;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.LoadBalancing;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Proxy.Core.Tcp;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>What lives as long as an endpoint keeps its address: its load and its connections.</summary>
internal sealed class EndpointState(
    EngineContext engine, MeshDialer dialer, ClusterState cluster, Endpoint endpoint, PeerTarget target, EndpointLoad load)
{
    private readonly Lock _lock = new();
    private volatile PeerLink? _link;
    private volatile Endpoint _endpoint = endpoint;
    private volatile string _trouble = "";
    private bool _retired;

    /// <summary>As the snapshot has it; what does not concern connections may change.</summary>
    public Endpoint Endpoint
    {
        get => _endpoint;
        set => _endpoint = value;
    }

    /// <summary>The one it belongs to, which need not be the one that a request asked for.</summary>
    public ClusterState Cluster => cluster;

    public FailureRecord Failures { get; } = new();

    public ConnectionVolume Volume { get; } = new();

    /// <summary>Guarded by the cluster, like <see cref="IsGone"/>.</summary>
    public CheckStreak Checks { get; } = new();

    public bool IsGone { get; set; }

    public PeerTarget Target => target;

    public EndpointLoad Load => load;

    /// <summary>Takes note of the head of an answer. A gRPC call that fails says so there, unless it had begun to answer.</summary>
    public void Observe(HttpResponseMessage answer, long now) => cluster.Observe(
        this,
        answer.Headers.NonValidated.TryGetValues("grpc-status", out var status) ? Outcomes.OfGrpc(status.ToString()) : Outcomes.Of(answer.StatusCode),
        now);

    /// <summary>The head of a good answer came.</summary>
    /// <param name="latency">In timestamp units; null when the request had to wait for a handshake.</param>
    /// <param name="now">When.</param>
    public void AnsweredWell(long? latency, long now)
    {
        Time(latency, now);
        cluster.Observe(this, Outcome.Success, now);
    }

    /// <summary>An answer that had to wait for a handshake is not timed: it would tell how far away a certificate is, not how busy the endpoint.</summary>
    public void Time(long? latency, long now)
    {
        if (latency is { } time)
        {
            load.Answered(time, now);
            cluster.Circuit.Answered(time, now);
        }
    }

    /// <summary>Opens one connection and keeps count of how that went.</summary>
    public async Task<Stream> DialAsync(
        PeerCredentials credentials, SslApplicationProtocol protocol, CancellationToken cancellation, SslApplicationProtocol? better = null)
    {
        var start = engine.Time.GetTimestamp();
        try
        {
            var stream = await dialer.DialAsync(target, credentials, protocol, better, cancellation).ConfigureAwait(false);
            load.ConnectSucceeded();
            _trouble = "";
            cluster.Upstream.ConnectDuration.Record(engine.Time.GetElapsedTime(start));
            return stream;
        }
        catch (DialException e)
        {
            if (target.Outside is not null && _trouble != e.Message)
            {
                // Who answers there is nobody's but the operator's to put right. Told when it is news.
                engine.Log.LogWarning("{Cluster}: {Reason}", cluster.Model.Config.Name, e.Message);
            }

            _trouble = e.Message;
            cluster.Upstream.ConnectFailures.Increment();
            load.ConnectFailed(engine.Time.GetTimestamp(), engine.Random.NextDouble());
            throw;
        }
    }

    /// <summary>Holds the link for one request; the caller releases it.</summary>
    public PeerLink Hold(PeerCredentials credentials)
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

            if (link.TryHold())
            {
                return link;
            }
        }
    }

    /// <summary>Closes connections made with other credentials as soon as their last request ended.</summary>
    public void RetireStale(PeerCredentials? current)
    {
        lock (_lock)
        {
            if (_link is { } link && !ReferenceEquals(link.Credentials, current))
            {
                _link = null;
                link.Release();
            }
        }
    }

    /// <summary>The endpoint is gone: nothing new is kept, what runs ends by itself.</summary>
    public void Retire()
    {
        lock (_lock)
        {
            _retired = true;
            _link?.Release();
            _link = null;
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

            link = new PeerLink(this, engine, credentials, cluster.Circuit);
            if (_retired)
            {
                // A request that picked this endpoint just before it went: the link lives for that request only.
                return true;
            }

            _link?.Release();
            _link = link;
            return false;
        }
    }
}
