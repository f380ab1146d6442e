using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Requests;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Serves a peer's TCP health check by connecting to the app. A check carries no data and is not reported as traffic.</summary>
internal static class HealthCheckServer
{
    public static async Task ServeAsync(ConnectionState peer, Stream connection, AppPool app, TcpProxy tcp)
    {
        if (peer.Denied)
        {
            return;
        }

        var reply = await IsReachableAsync(peer, app, tcp) ? ConnectReply.Connected : ConnectReply.Failed;
        await ConnectReply.SendAsync(connection, reply);
    }

    /// <summary>Whether the peer's app or external service accepts a connection. A Destination has no one host to check.</summary>
    public static Task<bool> IsReachableAsync(ConnectionState peer, AppPool app, TcpProxy tcp) => peer.ExternalService switch
    {
        null => CanConnectAsync(peer, app),
        { Model.Config.Destination: not null } => Task.FromResult(true),
        var service => tcp.CanConnectAsync(service),
    };

    private static async Task<bool> CanConnectAsync(ConnectionState peer, AppPool app)
    {
        if (peer.App is not { } inbound)
        {
            return false;
        }

        try
        {
            using var local = await app.ConnectAsync(inbound.LocalAddress, inbound.LocalPort, isHttp: false, default);
            return true;
        }
        catch (DialException)
        {
            return false;
        }
    }
}
