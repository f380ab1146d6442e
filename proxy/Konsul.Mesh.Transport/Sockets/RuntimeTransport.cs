using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>Connections on the runtime's socket engine, with continuations on the thread pool.</summary>
internal sealed class RuntimeTransport(BufferBudget budget) : SocketTransport(budget)
{
    private protected override async ValueTask<SocketStream> OpenAsync(EndPoint to, CancellationToken cancellation)
    {
        if (to is DnsEndPoint name)
        {
            return SocketStream.Wrap(await HappyEyeballs.ConnectAsync(name.Host, name.Port, cancellation), Budget);
        }

        var socket = to is UnixDomainSocketEndPoint
            ? new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
            : new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(to, cancellation);
            return SocketStream.Wrap(socket, Budget);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    public override ISocketAcceptor AcceptFrom(Socket listening) => new Acceptor(listening, Budget);

    public override ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private sealed class Acceptor(Socket listening, BufferBudget budget) : ISocketAcceptor
    {
        public async ValueTask<SocketStream> AcceptAsync(CancellationToken cancellation) =>
            SocketStream.Wrap(await listening.AcceptAsync(cancellation), budget);

        public void Dispose() => listening.Dispose();
    }
}
