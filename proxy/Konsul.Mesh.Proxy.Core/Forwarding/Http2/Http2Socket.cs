using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Http2;

/// <summary>
/// The socket of a client's HTTP/2 connection. Between two reads it migrates to the event loop that the load calls for; streams that are
/// open then finish on the links of their old loop. Disposing only sends FIN; <see cref="Abort"/> closes the socket.
/// </summary>
/// <param name="client">Owned.</param>
/// <param name="stream">The plaintext or decrypted stream; not owned.</param>
/// <param name="input">Used instead of <paramref name="stream"/> when the traffic is inspected.</param>
internal sealed class Http2Socket(SocketStream client, Stream stream, Stream? input) : DuplexStream, ISocketWrapper
{
    private readonly Stream _input = input ?? stream;
    private readonly TaskCompletionSource _inputEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public SocketStream Client => client;

    SocketStream ISocketWrapper.Socket => client;

    public EventLoop? Loop => (client as LoopStream)?.Loop;

    /// <summary>Null for the local app.</summary>
    public FloodGuardStream? FloodGuard => _input as FloodGuardStream;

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
        _input.WriteAsync(buffer, cancellationToken);

    public void Abort() => client.Dispose();

    /// <summary>Sends close_notify before the FIN. No write may be pending.</summary>
    public override async ValueTask DisposeAsync()
    {
        if (stream is SslStream tls)
        {
            await tls.ShutdownAsync();
        }

        await base.DisposeAsync();
    }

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
