using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Connections;

/// <summary>Handles the end of input, whether the peer or the parser ends it.</summary>
internal sealed partial class PrefetchPipeReader
{
    private volatile bool _isPrefetching = true;

    /// <summary>Whether this reader keeps receiving from the connection while no read is pending.</summary>
    public bool IsPrefetching => _isPrefetching;

    /// <summary>Notified of every receive; null if the end of input ends the connection.</summary>
    public HalfClose? HalfClose { get; init; }

    /// <summary>Reported only without new data: Kestrel treats a body that arrives together with the end as truncated.</summary>
    private bool IsCompleted => _finished && _allExamined;

    /// <summary>A receive that is pending still completes.</summary>
    public void StopPrefetching() => _isPrefetching = false;

    /// <summary>After <see cref="StopPrefetching"/>, leaves the stream to the caller. The parser then sees the end of input.</summary>
    /// <returns>False while there is something to read here: bytes, a pending receive or the end.</returns>
    public bool TryDetach()
    {
        lock (_lock)
        {
            if (_receiving || _finished || !_unread.Bytes.IsEmpty)
            {
                return false;
            }

            // No later read will replace what the last one has left here.
            _finished = true;
            _source.Reset();
            _waiter = null;
            _unread.Release();
            return true;
        }
    }

    public override void Complete(Exception? exception = null)
    {
        lock (_lock)
        {
            _completed = true;
            if (!_receiving)
            {
                ReleaseAll();
            }
        }
    }

    /// <summary>Discards input until the peer closes its side.</summary>
    /// <exception cref="IOException">The stream broke.</exception>
    public async Task DrainAsync()
    {
        lock (_lock)
        {
            _completed = true;
            if (_receiving)
            {
                _received = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }
            else
            {
                ReleaseAll();
            }
        }

        await (_received?.Task ?? Task.CompletedTask);
        using var block = _pool.Rent(BlockPool.SmallBlock);
        while (!_finished && await _stream.ReadAsync(block.Memory) > 0)
        {
        }
    }
}
