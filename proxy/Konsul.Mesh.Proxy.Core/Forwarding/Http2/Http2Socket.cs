using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Http2;

/// <summary>
/// The socket of an app's HTTP/2 connection. Between two reads it migrates to the event loop that the load calls for; streams that are
/// open then finish on the links of their old loop. Disposing only sends FIN; <see cref="Abort"/> closes the socket.
/// </summary>
/// <param name="client">Owned.</param>
/// <param name="input">Read instead of <paramref name="client"/> when protocol detection has read ahead.</param>
internal sealed class Http2Socket(SocketStream client, Stream? input) : DuplexStream
{
    private readonly Stream _input = input ?? client;
    private readonly TaskCompletionSource _inputEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public EventLoop? Loop => (client as LoopStream)?.Loop;

    /// <summary>Completes when a read has met the client's FIN or an error.</summary>
    public Task InputEnded => _inputEnded.Task;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (client is LoopStream movable && movable.TryRebalance())
        {
            await new LoopSwitch(movable.Loop);
        }

        try
        {
            var count = await _input.ReadAsync(buffer, cancellationToken);
            if (count == 0 && !buffer.IsEmpty)
            {
                _inputEnded.TrySetResult();
            }

            return count;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            _inputEnded.TrySetResult();
            throw;
        }
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        client.WriteAsync(buffer, cancellationToken);

    public void Abort() => client.Dispose();

    protected override void Dispose(bool disposing)
    {
        try
        {
            client.ShutdownSend();
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // Already reset or aborted.
        }

        base.Dispose(disposing);
    }
}
