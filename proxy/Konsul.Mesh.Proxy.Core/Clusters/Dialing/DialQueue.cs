using System.Threading.Channels;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Clusters.Dialing;

/// <summary>
/// Limits the concurrent handshakes of TCP connections to one peer. A burst of clients waits here, where no connect timeout runs and one
/// that leaves costs nothing. At the peer it would time out the handshakes of everyone else. Under a memory limit, a handshake also waits
/// for the memory that its connection may come to hold.
/// </summary>
internal sealed class DialQueue(BufferBudget buffers, TimeProvider time)
{
    public const int MaxConcurrent = 64;

    /// <summary>How long after its handshake a connection's buffers take to show in the budget.</summary>
    private static readonly TimeSpan SettleTime = TimeSpan.FromMilliseconds(100);

    /// <summary>Holds an item for each dial in progress. Unlike a semaphore, it promises to serve its waiters in order.</summary>
    private readonly Channel<bool> _dialing = Channel.CreateBounded<bool>(MaxConcurrent);

    /// <summary>That of the last dial to end; null if it succeeded.</summary>
    private volatile DialException? _failure;

    /// <param name="hasLeft">Whether the client has reset its connection. Asked only after a wait.</param>
    /// <param name="overtakes">Whether the client has overtaken its listener's queue, and so must not wait in this one.</param>
    /// <exception cref="DialException">The dial failed, or the one that it waited for did.</exception>
    /// <exception cref="OperationCanceledException">The client has left, or no memory became free.</exception>
    public async ValueTask<Stream> DialAsync(Func<Task<Stream>> dial, Func<bool> hasLeft, bool overtakes = false)
    {
        if (overtakes)
        {
            return await RecordAsync(dial());
        }

        var turn = _dialing.Writer.WriteAsync(true);
        var hasWaited = !turn.IsCompleted;
        await turn;
        Admission? admission = null;
        try
        {
            if (buffers.IsLimited)
            {
                admission = buffers.Admission.TryEnter(Work.Dial)
                    ?? await buffers.Admission.WaitAsync(Work.Dial, client: this, flow: null, default)
                    ?? throw new OperationCanceledException("No memory became free for the connection.");
            }

            if (hasWaited && hasLeft())
            {
                throw new OperationCanceledException("The client left before its connection was opened.");
            }

            // Otherwise the waiters for a silent peer would sit out one connect timeout after the other.
            if (hasWaited && _failure is { } failure)
            {
                throw new DialException(failure.Message, failure);
            }

            var stream = await RecordAsync(dial());
            _ = SettleAsync(admission);
            return stream;
        }
        catch
        {
            admission?.Dispose();
            throw;
        }
        finally
        {
            _dialing.Reader.TryRead(out _);
        }
    }

    private async Task SettleAsync(Admission? admission)
    {
        await Task.Delay(admission is null ? TimeSpan.Zero : SettleTime, time);
        admission?.Dispose();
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
