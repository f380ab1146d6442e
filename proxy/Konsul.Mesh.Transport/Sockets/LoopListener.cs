using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>A listener of a <see cref="LoopTransport"/>: one address, one or more sockets.</summary>
internal sealed class LoopListener : SocketListener
{
    /// <summary>For descriptors to become free.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    private readonly LoopAccept[] _sockets;
    private readonly Channel<NetworkStream> _accepted = Channel.CreateBounded<NetworkStream>(1);

    /// <param name="sockets">Owned.</param>
    public LoopListener(LoopAccept[] sockets)
    {
        _sockets = sockets;
        EndPoint = sockets[0].EndPoint;
        foreach (var socket in sockets)
        {
            _ = AcceptAsync(socket);
        }
    }

    public override EndPoint EndPoint { get; }

    public override async ValueTask<NetworkStream?> AcceptAsync(CancellationToken cancellation = default)
    {
        while (await _accepted.Reader.WaitToReadAsync(cancellation).ConfigureAwait(false))
        {
            if (_accepted.Reader.TryRead(out var connection))
            {
                return connection;
            }
        }

        return null;
    }

    public override void Dispose()
    {
        Array.ForEach(_sockets, s => s.Dispose());
        _accepted.Writer.TryComplete();
    }

    private async Task AcceptAsync(LoopAccept socket)
    {
        while (!socket.IsClosed)
        {
            Socket? accepted = null;
            try
            {
                accepted = await socket.AcceptAsync(CancellationToken.None).ConfigureAwait(false);
                await _accepted.Writer.WriteAsync(new LoopStream(socket.Owner, accepted, ownsSocket: true)).ConfigureAwait(false);
            }
            catch (SocketException) when (!socket.IsClosed)
            {
                await Task.Delay(Pause, socket.Owner.Time).ConfigureAwait(false);
            }
            catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException or ChannelClosedException)
            {
                // A client that went away before it was accepted, or the end of the listener.
                accepted?.Dispose();
            }
        }
    }
}
