using System.Threading.Channels;

namespace Konsul.Mesh.Proxy.Core.Clusters.Dialing;

/// <summary>
/// Limits the concurrent handshakes of TCP connections to one peer. A burst of clients waits here, where no connect timeout runs and one
/// that leaves costs nothing. At the peer it would time out the handshakes of everyone else.
/// </summary>
internal sealed class DialQueue
{
    public const int MaxConcurrent = 64;

    /// <summary>Holds an item for each dial in progress. Unlike a semaphore, it promises to serve its waiters in order.</summary>
    private readonly Channel<bool> _dialing = Channel.CreateBounded<bool>(MaxConcurrent);

    /// <summary>That of the last dial to end; null if it succeeded.</summary>
    private volatile DialException? _failure;

    /// <param name="hasLeft">Whether the client has reset its connection. Asked only after a wait.</param>
    /// <exception cref="DialException">The dial failed, or the one that it waited for did.</exception>
    /// <exception cref="OperationCanceledException">The client has left.</exception>
    public async ValueTask<Stream> DialAsync(Func<Task<Stream>> dial, Func<bool> hasLeft)
    {
        var turn = _dialing.Writer.WriteAsync(true);
        var hasWaited = !turn.IsCompleted;
        await turn;
        try
        {
            if (hasWaited && hasLeft())
            {
                throw new OperationCanceledException("The client left before its connection was opened.");
            }

            // Otherwise the waiters for a silent peer would sit out one connect timeout after the other.
            if (hasWaited && _failure is { } failure)
            {
                throw new DialException(failure.Message, failure);
            }

            return await RecordAsync(dial());
        }
        finally
        {
            _dialing.Reader.TryRead(out _);
        }
    }

    private async Task<Stream> RecordAsync(Task<Stream> dialing)
    {
        try
        {
            var stream = await dialing;
            _failure = null;
            return stream;
        }
        catch (DialException e)
        {
            _failure = e;
            throw;
        }
    }
}
