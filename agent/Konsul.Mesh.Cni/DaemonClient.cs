using System.Net.Sockets;
using System.Text;

namespace Konsul.Mesh.Cni;

/// <summary>Sends one line to the daemon's Unix socket, and reads its reply: <see cref="Ok"/>, or else the reason for a failure.</summary>
internal static class DaemonClient
{
    public const string Ready = "ready";
    public const string Live = "live";
    public const string Ok = "ok";

    /// <summary>This is all that a stalled daemon can add to the start of a pod.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <returns>Null if the daemon is absent, stops or is too slow.</returns>
    public static string? Ask(string path, string request, TimeSpan timeout)
    {
        try
        {
            using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

            // On a Unix socket this also bounds the wait for room in a full backlog.
            socket.SendTimeout = (int)timeout.TotalMilliseconds;
            socket.ReceiveTimeout = (int)timeout.TotalMilliseconds;
            socket.Connect(new UnixDomainSocketEndPoint(path));
            socket.Send(Encoding.UTF8.GetBytes(request + "\n"));
            using var reader = new StreamReader(new NetworkStream(socket));
            return reader.ReadLine();
        }
        catch (Exception e) when (e is SocketException or IOException or ArgumentException)
        {
            return null;
        }
    }
}
