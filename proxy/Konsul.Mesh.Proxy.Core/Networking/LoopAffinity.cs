using System.Runtime.CompilerServices;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Networking;

/// <summary>Controls the event loop on which a connection's continuations run. Code on a loop must not block.</summary>
internal static class LoopAffinity
{
    /// <summary>Where there are event loops, what the connection brings is handled upon its loop from here on.</summary>
    public static SocketStream Stay(SocketStream connection)
    {
        if (connection is LoopStream loop)
        {
            loop.StaysOnLoop = true;
        }

        return connection;
    }

    /// <summary>Continues on the connection's loop, so that its timers and its first upstream connection are on that loop too.</summary>
    public static LoopSwitch Enter(SocketStream connection) => new((connection as LoopStream)?.Loop);

    /// <summary>For one that cannot move when the load grows: it leaves the loop that accepted it for the next in turn, and who waits for the thread pool.</summary>
    public static ConfiguredTaskAwaitable Spread(SocketStream connection)
    {
        (connection as LoopStream)?.Spread();
        return Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
    }
}
