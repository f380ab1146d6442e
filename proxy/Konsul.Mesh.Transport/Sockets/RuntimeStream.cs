using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>A connection on the runtime's socket engine.</summary>
/// <param name="socket">Owned.</param>
internal sealed class RuntimeStream(Socket socket, BufferBudget budget) : SocketStream(budget)
{
    private readonly NetworkStream _stream = new(socket, ownsSocket: true);

    public override SafeHandle Handle => socket.SafeHandle;

    public override Socket RuntimeSocket => socket;

    public override EndPoint? LocalEndPoint { get; } = socket.LocalEndPoint;

    public override EndPoint? RemoteEndPoint { get; } = socket.RemoteEndPoint;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _stream.ReadAsync(buffer, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        _stream.WriteAsync(buffer, cancellationToken);

    public override void Write(byte[] buffer, int offset, int count) => _stream.Write(buffer, offset, count);

    public override int Peek(Span<byte> buffer)
    {
        try
        {
            return socket.Poll(0, SelectMode.SelectRead) ? socket.Receive(buffer, SocketFlags.Peek) : -1;
        }
        catch (SocketException e)
        {
            throw new IOException($"Unable to read from the connection: {e.Message}.", e);
        }
    }

    public override void ShutdownSend() => socket.Shutdown(SocketShutdown.Send);

    public override void Reset() => socket.Close(timeout: 0);

    public override bool TryGetOption(int level, int name, Span<byte> value)
    {
        try
        {
            socket.GetRawSocketOption(level, name, value);
            return true;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return false;
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _stream.Dispose();
        }

        base.Dispose(disposing);
    }
}
