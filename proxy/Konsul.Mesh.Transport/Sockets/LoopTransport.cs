using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>Connections on event loops.</summary>
[SupportedOSPlatform("linux")]
internal sealed class LoopTransport(EventLoopOptions options, BufferBudget budget, ILogger log) : SocketTransport(budget)
{
    private readonly EventLoops _loops = new(options, log);

    public override LoopSwitch SwitchToLoop(int index) => new(_loops.All[index % _loops.All.Count]);

    /// <remarks>On the first loop, the one that is in use under any load.</remarks>
    public override ISocketAcceptor AcceptFrom(Socket listening) => new LoopAccept(_loops.All[0], listening, Budget) { StaysOnLoop = true };

    public override ValueTask DisposeAsync() => _loops.DisposeAsync();

    private protected override EventLoop NextLoop() => _loops.Next();

    private protected override ValueTask<SocketStream> OpenAsync(EndPoint to, CancellationToken cancellation) => to is DnsEndPoint name
        ? ConnectAsync(_loops.Next(), name, cancellation)
        : LoopStream.ConnectAsync(_loops.Next(), to, Budget, cancellation);

    private async ValueTask<SocketStream> ConnectAsync(EventLoop loop, DnsEndPoint name, CancellationToken cancellation)
    {
        var endpoints = await HappyEyeballs.ResolveAsync(name.Host, name.Port, cancellation);
        return await HappyEyeballs.RaceAsync(
            endpoints, (one, c) => LoopStream.ConnectAsync(loop, one, Budget, c).AsTask(), TimeProvider.System, cancellation);
    }
}
