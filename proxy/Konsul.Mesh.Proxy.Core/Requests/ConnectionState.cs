using System.Net;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>One downstream connection: its listener, peer identity and authorization decision.</summary>
internal sealed class ConnectionState
{
    /// <summary>A client that has called a request its last may end its side for so long after it, and is still answered.</summary>
    public static readonly TimeSpan HalfCloseGrace = TimeSpan.FromMilliseconds(100);

    private readonly Action _abort;
    private volatile IntentionDecision? _decision;
    private volatile ResolvedApp? _app;
    private TokenBucket? _cancellations;

    /// <param name="listener">Where it was accepted.</param>
    /// <param name="remote">The client's address.</param>
    /// <param name="isHttp">Whether requests are judged one by one; else the connection itself ends when denied.</param>
    /// <param name="abort">Cuts the connection.</param>
    public ConnectionState(ListenerState listener, EndPoint? remote, bool isHttp, Action abort)
    {
        Listener = listener;
        Remote = remote;
        IsHttp = isHttp;
        _abort = abort;
    }

    public ListenerState Listener { get; }

    public EndPoint? Remote { get; }

    public bool IsHttp { get; }

    /// <summary>Whether it is a peer's link of kmux/1, whose streams are connections of their own to Kestrel.</summary>
    public bool IsLink { get; init; }

    /// <summary>Over with the first request.</summary>
    public required PendingConnections.Entry Pending { get; init; }

    /// <summary>Where a captured connection was meant to go; null on all others.</summary>
    public IPEndPoint? Destination { get; init; }

    /// <summary>Null on outbound connections: the local app has no identity but its address.</summary>
    public SpiffeId? Peer { get; init; }

    /// <summary>On a terminating gateway: the service outside that the peer asked for.</summary>
    public RoutedCluster? ExternalService { get; init; }

    /// <summary>The service that the client wants.</summary>
    public string Service => ExternalService?.Model.Config.Service ?? Listener.Model.Service;

    /// <summary>The SNI of the client's handshake, on ingress ports and in pods; null or empty if it sent none.</summary>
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

    /// <summary>What the app is told about the peer, in Envoy's form.</summary>
    public string? ClientCertificateHeader { get; init; }

    /// <summary>Null before the first verdict, and always on outbound connections. Read on every request.</summary>
    public IntentionDecision? Decision => _decision;

    /// <summary>Whether all that comes is refused. Else <see cref="IntentionDecision.Permissions"/> may still refuse single requests.</summary>
    public bool Denied => IsDenied(_decision);

    public ActiveRequests Requests { get; } = new();

    /// <summary>
    /// Tells a client that gives up requests as fast as it makes them from one that merely changes its mind: each request that is given up must be made good by
    /// one that is not, or by time. Shared by the streams of a connection.
    /// </summary>
    public TokenBucket Cancellations =>
        _cancellations ?? Interlocked.CompareExchange(ref _cancellations, Listener.CreateCancellationLimit(), null) ?? _cancellations;

    public void Abort() => _abort();

    /// <summary>Keeps <see cref="Cancellations"/>, and cuts the connection when it is used up.</summary>
    public void RequestEnded(bool isCanceled)
    {
        if (!isCanceled)
        {
            _cancellations?.Refund();
        }
        else if (!Cancellations.TryTake())
        {
            Listener.CountFlood();
            _abort();
        }
    }

    /// <summary>Stores a verdict; a denial ends what is running. The caller makes sure that the newest verdict comes last.</summary>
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

        // A request enters before it reads the verdict, and the verdict was written before this: one of the two sees the other.
        Requests.AbortWhere(request => decision.Permissions is null || !request.IsAllowedBy(decision.Permissions));
    }

    private bool IsDenied(IntentionDecision? decision) => decision is { Allowed: false } && !(IsHttp && decision.Permissions is not null);

    private sealed record ResolvedApp(AppPorts Ports, InboundListener? App);
}
