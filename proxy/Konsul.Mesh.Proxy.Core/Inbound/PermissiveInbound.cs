using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.Traffic;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>
/// Permissive mTLS mode: relays redirected plaintext connections to the app's port. Intentions do not apply, because these clients have no
/// identity.
/// </summary>
internal sealed class PermissiveInbound(AppPool app, OpenTcpConnections relays, RequestReporter reporter, MeshMetrics metrics)
{
    /// <summary>A health check sends its request at once.</summary>
    private static readonly TimeSpan CheckRequestTimeout = TimeSpan.FromSeconds(1);

    private TrafficRecorders? _traffic;

    /// <summary>Where a connection that is not meant for the mTLS port was going; null to start the handshake.</summary>
    public static IPEndPoint? DestinationOf(InboundListener? inbound, SocketStream socket) =>
        inbound is { Capture: not null } and ({ IsPermissive: true } or { IsPod: true }) && OriginalDestination.Of(socket) is { } original
        && (inbound.IsPod ? original.Port != inbound.Port : original.Port == inbound.LocalPort)
            ? original
            : null;

    /// <summary>Relays the connection, or resets it in strict mode and while the instance sheds its calls.</summary>
    public async Task HandleAsync(ListenerState listener, InboundListener inbound, SocketStream peer, IPEndPoint destination)
    {
        if (!inbound.IsPermissive)
        {
            peer.Reset();
            return;
        }

        // The address that accepted the connection is the pod's own, and reaches none of the sidecar's loopback ports.
        var address = inbound.IsPod ? OriginalDestination.LocalOf(peer).Address.ToString() : inbound.LocalAddress;
        using var entry = relays.EnterUnchecked(peer);
        var recorders = _traffic ??= Recorders(listener.Model.Service);
        var traffic = new TcpSession(reporter, recorders, listener, peer.RemoteEndPoint)
        {
            Responses = inbound.IsGuarded && reporter.Edges is { } edges
                ? new Http1Observer(recorders.HttpEdge(edges, isGrpc: false), reporter.Time)
                : null,
        };
        var input = inbound.ShedsCalls ? new PeekableStream(peer) : null;
        try
        {
            if (input is not null && !await IsHealthCheckAsync(input))
            {
                traffic.Flag = ResponseFlag.REJ;
                peer.Reset();
                return;
            }

            traffic.Flag = ResponseFlag.UF;
            await using var local = await app.ConnectAsync(address, destination.Port, IsHttp(inbound, destination.Port), default);
            traffic.Flag = ResponseFlag.None;
            await TcpRelay.BetweenAsync((Stream?)input ?? peer, local, peer.Budget, traffic, default);
        }
        finally
        {
            traffic.Flag = entry.IsEvicted ? ResponseFlag.REJ : traffic.Flag;
            traffic.End();
        }
    }

    /// <summary>
    /// Whether the client is an HTTP check of a server, an agent or a kubelet. A rejected instance must stay healthy to be a last resort,
    /// whereas a load balancer's check must fail. Any client can claim to be one, and gains only a call to the rejected version.
    /// </summary>
    private async Task<bool> IsHealthCheckAsync(PeekableStream client)
    {
        using var deadline = new CancellationTokenSource(CheckRequestTimeout, reporter.Time);
        if (!await client.WaitAsync(deadline.Token))
        {
            return false;
        }

        await client.PeekAsync();
        var head = client.Peeked.Span;
        return head.IndexOf("\r\nUser-Agent: Consul Health Check"u8) >= 0 || head.IndexOf("\r\nUser-Agent: kube-probe/"u8) >= 0;
    }

    /// <summary>The bytes are not read, so only a declared protocol counts.</summary>
    private static bool IsHttp(InboundListener inbound, int port)
    {
        var protocols = inbound.Ports.Where(listed => listed.LocalPort == port).Select(listed => listed.Protocol);
        var declared = protocols.DefaultIfEmpty(port == inbound.LocalPort ? inbound.Protocol : ServiceProtocol.Auto);
        return declared.Any(protocol => protocol is ServiceProtocol.Http or ServiceProtocol.Http2 or ServiceProtocol.Grpc);
    }

    private TrafficRecorders Recorders(string service) => new(
        metrics,
        new TrafficLabels
        {
            Reporter = Reporter.Destination,
            SourceService = "unknown",
            DestinationService = service,
            Protocol = "",
            MutualTls = false,
        },
        ServiceProtocol.Tcp);
}
