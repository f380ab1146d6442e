using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Proxy.Core.Bench;

/// <summary>What <c>--app-user</c> costs for each connection.</summary>
[SupportedOSPlatform("linux")]
internal static class OwnerLookupCost
{
    public const double GoalMicroseconds = 20;

    private const int Rounds = 21;

    /// <summary>Microseconds for one lookup in the median round, which asks about each of the open connections once.</summary>
    public static double Measure(int connections)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var server = (IPEndPoint)listener.LocalEndpoint;
        var pairs = Enumerable.Range(0, connections).Select(_ => Connect(listener)).ToList();
        var clients = pairs.ConvertAll(pair => (IPEndPoint)pair.Accepted.RemoteEndPoint!);

        var times = new double[Rounds];
        for (var round = 0; round < Rounds; round++)
        {
            var start = Stopwatch.GetTimestamp();
            if (!clients.TrueForAll(client => SocketOwners.OfClient(client, server) is not null))
                throw new InvalidOperationException("A connection has no owner.");
            times[round] = Stopwatch.GetElapsedTime(start).TotalMicroseconds / connections;
        }

        foreach (var (client, accepted) in pairs)
        {
            client.Dispose();
            accepted.Dispose();
        }

        return times.Order().ElementAt(Rounds / 2);
    }

    private static (Socket Client, Socket Accepted) Connect(TcpListener listener)
    {
        var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        client.Connect(listener.LocalEndpoint);
        return (client, listener.AcceptSocket());
    }
}
