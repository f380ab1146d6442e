using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Listeners.Capture;
using Konsul.Mesh.Proxy.Core.Listeners.Ingress;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>A listener's immutable configuration, replaced by each new snapshot.</summary>
/// <param name="Name">For logs, metrics and display.</param>
/// <param name="Service">The proxy's own service.</param>
/// <param name="Protocol"><see cref="ServiceProtocol.Auto"/> enables protocol detection.</param>
/// <param name="Inbound">Set on the inbound listener only.</param>
/// <param name="Cluster">The destination of an upstream's listener; null on the inbound one and where the Host decides.</param>
internal sealed record ListenerModel(
    string Name, string Service, ServiceProtocol Protocol, InboundListener? Inbound, RoutedCluster? Cluster)
{
    /// <summary>The model of a removed listener. Requests on its remaining connections find no route.</summary>
    public static ListenerModel Removed { get; } = new("removed", "", ServiceProtocol.Auto, null, null);

    /// <summary>Set on a listener that receives transparently redirected connections.</summary>
    public CaptureModel? Capture { get; init; }

    /// <summary>Set on the inbound listener of a pod only.</summary>
    public AppPorts? Ports { get => field?.Current; init; }

    public PathNormalizer Normalizer { get; init; } = PathNormalizer.Default;

    /// <summary>Set on the ports of an ingress gateway only.</summary>
    public IngressModel? Ingress { get; init; }

    /// <summary>Set on the mTLS port of a terminating or mesh gateway only.</summary>
    public SniRouteTable? SniRoutes { get; init; }

    /// <summary>Whether connections are relayed without terminating TLS.</summary>
    public bool IsSniPassthrough { get; init; }

    /// <summary>Set on a listener that serves only these app paths, without authentication.</summary>
    public ImmutableArray<(string Path, InboundListener App)> Exposed { get; init; } = [];

    /// <summary>Whether its clients are mTLS peers, rather than the local app or external callers.</summary>
    public bool AcceptsPeers => Inbound is not null || SniRoutes is not null;

    public bool IsForLocalApp => !AcceptsPeers && Ingress is null;

    /// <summary>Whether it is a port of an ingress gateway whose clients begin with a TLS handshake.</summary>
    public bool TerminatesTls => Ingress is { Tls: not null };

    public bool IsHttp => Protocol is ServiceProtocol.Http or ServiceProtocol.Http2 or ServiceProtocol.Grpc;

    /// <summary>Where the traffic of a peer that sent <paramref name="sni"/> goes; null if nothing here serves it.</summary>
    public InboundListener? AppFor(string? sni) => Ports is null ? Inbound : Ports.Find(sni ?? "");
}
