using System.Net;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Listeners.Ingress;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>One downstream connection: its listener, peer identity and authorization decision.</summary>
internal sealed class ConnectionState
{
    /// <summary>A client that half-closes within this time of a request marked as its last still gets the response.</summary>
    public static readonly TimeSpan HalfCloseGrace = TimeSpan.FromMilliseconds(100);

    private readonly Action _abort;
    private volatile IntentionDecision? _decision;
    private volatile ResolvedApp? _app;
    private volatile bool _isLeaving;
    private volatile bool _isEvicted;
    private TokenBucket? _cancellations;
    private TokenBucket? _lateCancellations;

    /// <param name="remote">The client's address.</param>
    /// <param name="isHttp">Whether requests are authorized individually. Otherwise a denial closes the connection.</param>
    public ConnectionState(ListenerState listener, EndPoint? remote, bool isHttp, Action abort)
    {
        Listener = listener;
        Remote = DualStack.Unmap(remote);
        IsHttp = isHttp;
        _abort = abort;
    }

    public ListenerState Listener { get; }

    public EndPoint? Remote { get; }

    public bool IsHttp { get; }

    /// <summary>Whether it is a peer's link of kmux/1, whose streams are connections of their own to Kestrel.</summary>
    public bool IsLink { get; init; }

    /// <inheritdoc cref="Transport.Sockets.SocketStream.IsTlsOffloaded"/>
    public bool IsTlsOffloaded { get; init; }

    /// <summary>Disposed at the first request.</summary>
    public required PendingConnections.Entry Pending { get; init; }

    /// <summary>Whether the proxy has reset it for lack of memory.</summary>
    public bool IsShed => Pending.Client is { IsShed: true };

    /// <summary>Where a captured connection was meant to go; null on all others.</summary>
    public IPEndPoint? Destination { get; init; }

    /// <summary>If <see cref="Destination"/> is the address of a Kubernetes Service, its cluster when the connection was opened.</summary>
    public Cluster? DialedService { get; init; }

    /// <summary>Null unless the client is the app in this process.</summary>
    public InProcessTarget? InProcess { get; init; }

    /// <summary>Null on outbound connections: the local app has no identity but its address.</summary>
    public SpiffeId? Peer { get; init; }

    /// <summary>On a terminating gateway, the external service that the peer requested.</summary>
    public RoutedCluster? ExternalService { get; init; }

    /// <summary>On a terminating gateway, the host of a Destination that a TCP connection is relayed to.</summary>
    public ClusterState? DestinationHost { get; set; }

    /// <summary>Whether a captured connection leaves the mesh, so that each request's Host selects a Destination.</summary>
    public bool IsEgress { get; init; }

    /// <summary>The destination service.</summary>
    public string Service => ExternalService?.Model.Config.Service ?? Listener.Model.Service;

    /// <summary>The SNI of the client's handshake, on ingress ports and in pods; null or empty if it sent none.</summary>
    /// <remarks>On a terminating gateway, only the host of a Destination that it names.</remarks>
    public string? ServerName { get; init; }

    /// <summary>Where a peer's traffic goes; null if nothing here serves it any more. Looked up once per configuration.</summary>
    public InboundListener? App
    {
        get
        {
            var model = Listener.Model;
            return model.Ports is not { } ports ? model.Inbound
                : _app is { } known && ReferenceEquals(known.Ports, ports) ? known.App
                : (_app = new ResolvedApp(ports, model.AppFor(ServerName))).App;
        }
    }

    /// <summary>The recorders of the peer; null on outbound connections, where the cluster has them.</summary>
    public TrafficRecorders? Traffic { get; init; }

    /// <summary>The X-Forwarded-Client-Cert value for the app, in Envoy's format.</summary>
    public string? ClientCertificateHeader { get; init; }

    /// <summary>Null unless an ingress listener has verified the client's certificate.</summary>
    public VerifiedClient? VerifiedClient { get; init; }

    /// <summary>Null before the first decision, and always on outbound connections. Read on every request.</summary>
    public IntentionDecision? Decision => _decision;

    /// <summary>
    /// Whether all traffic is denied. If not, <see cref="IntentionDecision.Permissions"/> may still deny individual requests.
    /// </summary>
    public bool Denied => IsDenied(_decision);

    /// <summary>Sends GOAWAY to an HTTP/2 peer before its certificate expires; null once used, and on other connections.</summary>
    public Action? RequestReconnect { get; set; }

    /// <summary>Sends GOAWAY, so that the client moves to a new connection and loses no call. Set on HTTP/2 connections.</summary>
    public Action? Drain { get; set; }

    /// <summary>Closes it once no request is in flight. Set on a peer's HTTP/1.1 connections, but not on links.</summary>
    public Action? CloseWhenIdle { get; set; }

    /// <summary>Whether responses tell its client to close it.</summary>
    public bool IsLeaving => _isLeaving;

    /// <summary>Whether <see cref="Evict"/> has aborted it.</summary>
    public bool IsEvicted => _isEvicted;

    public ActiveRequests Requests { get; } = new();

    /// <summary>
    /// Limits cancellation floods across the connection's streams. Each canceled request costs a token; completed requests and time refill
    /// the bucket.
    /// </summary>
    public TokenBucket Cancellations =>
        _cancellations ?? Interlocked.CompareExchange(ref _cancellations, Listener.CreateCancellationLimit(), null) ?? _cancellations;

    public void Abort() => _abort();

    /// <summary>Asks an HTTP client to make its next requests elsewhere. A link's peer picks an instance for each request anyway.</summary>
    public void Leave()
    {
        if (IsHttp && !IsLink && !_isLeaving)
        {
            _isLeaving = true;
            Drain?.Invoke();
        }
    }

    /// <summary>Closes it, but lets its requests finish.</summary>
    public void Evict()
    {
        if (IsHttp)
        {
            Leave();
            CloseWhenIdle?.Invoke();
            return;
        }

        _isEvicted = true;
        _abort();
    }

    /// <summary>
    /// Updates <see cref="Cancellations"/>. An HTTP/2 connection may carry many clients' calls, so one that exhausts them is drained. It is
    /// aborted only if it goes on canceling more streams than could have been open or on their way. A link paces its own streams, and a
    /// canceled HTTP/1.1 request ends its connection anyway.
    /// </summary>
    public void RequestEnded(bool isCanceled)
    {
        if (Drain is not { } drain)
        {
            return;
        }

        if (!isCanceled)
        {
            _cancellations?.Refund();
        }
        else if (!Cancellations.TryTake())
        {
            drain();
            if (!LazyInitializer.EnsureInitialized(ref _lateCancellations, Listener.CreateLateCancellationLimit).TryTake())
            {
                Listener.CountFlood();
                _abort();
            }
        }
    }

    /// <summary>Stores a decision; a denial aborts in-flight traffic. The caller must apply decisions in order.</summary>
    public void SetDecision(IntentionDecision decision)
    {
        var wasDenied = Denied;
        _decision = decision;
        if (decision.Allowed || wasDenied)
        {
            return;
        }

        if (!IsHttp)
        {
            _abort();
            return;
        }

        // Requests register before reading the decision, which was written above, so each either sees it or is checked here.
        Requests.AbortWhere(request => decision.Permissions is null || !request.IsAllowedBy(decision.Permissions));
    }

    private bool IsDenied(IntentionDecision? decision) => decision is { Allowed: false } && !(IsHttp && decision.Permissions is not null);

    private sealed record ResolvedApp(AppPorts Ports, InboundListener? App);
}
