using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Platforms;

namespace Konsul.Mesh.Proxy.Sidecar.Capture;

/// <summary>Tests the rule of <see cref="CaptureCheck"/> with a real connection, which needs no capability.</summary>
internal static class CaptureProbe
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <summary>Listens on 127.0.0.1 and dials that port at another address. Only the redirect makes the two meet.</summary>
    public static async Task<bool> IsCapturedAsync(TimeProvider time)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var target = new IPEndPoint(IPAddress.Parse(CaptureCheck.Address), ((IPEndPoint)listener.LocalEndpoint).Port);
        using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        using var deadline = new CancellationTokenSource(Timeout, time);
        try
        {
            await client.ConnectAsync(target, deadline.Token);
            using var accepted = await listener.AcceptSocketAsync(deadline.Token);
            return client.LocalEndPoint!.Equals(accepted.RemoteEndPoint);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return false;
        }
    }
}
