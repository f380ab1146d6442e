using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Loops;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>Connections on event loops.</summary>
internal sealed class LoopTransport(EventLoopOptions options, ILogger log) : SocketTransport
{
    private readonly EventLoops _loops = new(options, log);

    public override NetworkStream Take(Socket connected, bool ownsSocket = true) => new LoopStream(_loops.Next(), connected, ownsSocket);

    public override async ValueTask<NetworkStream> ConnectAsync(EndPoint to, CancellationToken cancellation)
    {
        var loop = _loops.Next();
        if (to is not DnsEndPoint name)
        {
            return new LoopStream(loop, await LoopConnect.ConnectAsync(loop, to, cancellation).ConfigureAwait(false), ownsSocket: true);
        }

        var endpoints = await HappyEyeballs.ResolveAsync(name.Host, name.Port, cancellation).ConfigureAwait(false);
        var socket = await HappyEyeballs.RaceAsync(
            endpoints, (one, c) => LoopConnect.ConnectAsync(loop, one, c).AsTask(), TimeProvider.System, cancellation).ConfigureAwait(false);
        return new LoopStream(loop, socket, ownsSocket: true);
    }

    public override LoopSwitch SwitchToLoop(int index) => new(_loops.All[index % _loops.All.Count]);

    /// <remarks>On the first loop, the one that is in use under any load.</remarks>
    public override ISocketAcceptor AcceptFrom(Socket listening) => new LoopAccept(_loops.All[0], listening) { StaysOnLoop = true };

    public override ValueTask DisposeAsync() => _loops.DisposeAsync();
}
