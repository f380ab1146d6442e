using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Connections;

/// <summary>What has to do with the end of the input, the peer's or the parser's.</summary>
internal sealed partial class PrefetchPipeReader
{
    /// <summary>Told of all that comes; null where the end of the input is the end of the connection.</summary>
    public HalfClose? HalfClose { get; init; }

    /// <summary>Said only when nothing new comes with it: Kestrel takes a body that it gets together with the end for a truncated one.</summary>
    private bool IsCompleted => _finished && _allExamined;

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

    /// <summary>Reads on and throws away, until the peer ends its side.</summary>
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

        await (_received?.Task ?? Task.CompletedTask).ConfigureAwait(false);
        using var block = _pool.Rent(BlockPool.SmallBlock);
        while (!_finished && await _stream.ReadAsync(block.Memory).ConfigureAwait(false) > 0)
        {
        }
    }
}
