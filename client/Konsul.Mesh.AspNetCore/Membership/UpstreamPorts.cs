using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Proxy.Sidecar.Options;

namespace Konsul.Mesh.AspNetCore.Membership;

/// <summary>
/// The engine binds an upstream's local port only when its configuration arrives, after the app has started. If another program had the
/// port, the app's database driver would talk to that program.
/// </summary>
internal static class UpstreamPorts
{
    /// <exception cref="StartupException">A port is taken.</exception>
    public static void RequireFree(SidecarOptions options)
    {
        foreach (var upstream in options.Service?.Upstreams ?? [])
        {
            try
            {
                using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                socket.Bind(new IPEndPoint(IPAddress.Loopback, upstream.LocalPort));
            }
            catch (SocketException e)
            {
                throw new StartupException(
                    ExitCode.Unavailable, $"cannot listen on --upstream {upstream.Service}:{upstream.LocalPort}: {e.Message}", e);
            }
        }
    }
}
