using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Listeners.Ingress;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>Routes and relays the connections of a Gateway's TLS and TCP listeners.</summary>
internal sealed class ConnectionRouter(TcpProxy tcp, OpenTcpConnections relays, TimeSpan handshakeTimeout, TimeProvider transportTime)
{
    /// <summary>Finds a connection's host. It leaves the ClientHello in the socket, for the handshake or the backend.</summary>
    /// <returns>No service if the client does not speak TLS where it must, or no listener has its server name.</returns>
    public async Task<(IngressService? Service, string ServerName)> FindAsync(IngressModel port, SocketStream client)
    {
        if (!port.Listeners.Any(listener => listener.RoutesByServerName))
        {
            return (port.Hosts.Find(""), "");
        }

        var preface = await ClientPreface.PeekAsync(client, handshakeTimeout, transportTime);
        var serverName = preface.Host ?? "";
        return (preface.IsComplete && StartsTls(client) ? port.Hosts.Find(serverName) : null, serverName);
    }

    /// <returns>Null if the route refuses the connection.</returns>
    public static ClusterState? Pick(IngressService? service, SocketStream client)
    {
        if (service?.Routes?.First is not { } rule || Denies(service, client))
        {
            return null;
        }

        var plan = rule.Next();
        var isRefused = plan.Steps?.Response is not null || plan.Steps?.Fault?.NextAbort() is not null;
        return isRefused ? null : plan.Cluster;
    }

    /// <summary>Whether the policy of the service, or of its route, keeps the client out.</summary>
    public static bool Denies(IngressService? service, SocketStream client) =>
        (service?.Routes?.First.Edge ?? service?.Edge)?.AdmitsConnection(client.ClientEndPoint) == false;

    public void Refuse(ListenerState listener, IngressService? service, SocketStream client, string serverName)
    {
        tcp.LogUnroutable(listener, client.ClientEndPoint, serverName, Denies(service, client));
        client.Reset();
    }

    /// <param name="stream">The client itself, or its decrypted stream.</param>
    /// <param name="isEncrypted">Whether the client's TLS passes through.</param>
    public async Task RelayAsync(
        ListenerState listener, SocketStream client, Stream stream, ClusterState cluster, PendingConnections.Entry pending,
        string serverName, bool isEncrypted)
    {
        pending.Dispose();
        using var entry = relays.EnterUnchecked(client);
        var from = client.ClientEndPoint;
        var caller = new ConnectionState(listener, from, isHttp: false, () => OpenTcpConnections.Abort(client)) { Pending = pending };
        await tcp.RelayAsync(listener, cluster, stream, from, caller, serverName: serverName, isEncrypted: isEncrypted);
    }

    private static bool StartsTls(SocketStream client)
    {
        const byte HandshakeRecord = 22;
        Span<byte> first = stackalloc byte[1];
        return client.Peek(first) == 1 && first[0] == HandshakeRecord;
    }
}
