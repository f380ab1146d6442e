using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>
/// Permissive mTLS mode: relays redirected plaintext connections to the app's port. Intentions do not apply, because these clients have no
/// identity.
/// </summary>
internal sealed class PermissiveInbound(AppPool app, OpenTcpConnections relays, MeshMetrics metrics)
{
    private TrafficRecorders? _traffic;

    public static bool Admits(InboundListener? inbound, Socket socket) =>
        inbound is { IsPermissive: true, Capture: not null } && OriginalDestination.Of(socket) is { } meant && meant.Port == inbound.LocalPort;

    public async Task RelayAsync(string service, InboundListener inbound, NetworkStream peer)
    {
        var traffic = (_traffic ??= Recorders(service)).Tcp;
        using var entry = relays.Enter(peer);
        traffic.Opened();
        var flag = ResponseFlag.UF;
        try
        {
            var local = await app.ConnectAsync(inbound.LocalAddress, inbound.LocalPort, default).ConfigureAwait(false);
            await using var owned = local.ConfigureAwait(false);
            flag = ResponseFlag.None;
            await TcpRelay.BetweenAsync(peer, local, traffic, default).ConfigureAwait(false);
        }
        finally
        {
            traffic.Closed(flag);
        }
    }

    private TrafficRecorders Recorders(string service) => new(
        metrics,
        new TrafficLabels { Reporter = Reporter.Destination, SourceService = "unknown", DestinationService = service, Protocol = "", MutualTls = false },
        ServiceProtocol.Tcp);
}
