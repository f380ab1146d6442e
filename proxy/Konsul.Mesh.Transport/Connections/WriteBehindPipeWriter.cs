using System.Buffers;
using System.IO.Pipelines;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Connections;

/// <summary>
/// Kestrel's HTTP/1.1 output. A flush waits only for the previous flush: event loops batch sends, and a flush that completes asynchronously
/// would move Kestrel to the thread pool. Allows one writer at a time, and holds no buffer between responses.
/// </summary>
/// <param name="stream">Not owned.</param>
/// <param name="abort">Called when a write fails. Kestrel expects a closed connection, and would log an exception as its own error.</param>
internal sealed class WriteBehindPipeWriter(Stream stream, BlockPool pool, Action abort) : PipeWriter
{
    private readonly Lock _lock = new();
    private List<(IMemoryOwner<byte> Block, int Count)> _filling = new(1);
    private List<(IMemoryOwner<byte> Block, int Count)> _sending = new(1);
    private Memory<byte> _room;
    private long _unflushed;
    private TaskCompletionSource? _sent;
    private volatile bool _isSending;

    public bool IsSending => _isSending;

    /// <summary>System.Text.Json asks for it when an app in this process writes a response.</summary>
    public override bool CanGetUnflushedBytes => true;

    public override long UnflushedBytes => _unflushed;

    /// <summary>Completes when all flushed data has been sent, or sending has failed.</summary>
    public Task Sent
    {
        get
        {
            lock (_lock)
            {
                return _isSending ? (_sent ??= new TaskCompletionSource()).Task : Task.CompletedTask;
            }
        }
    }

    public override Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (_room.Length < Math.Max(1, sizeHint))
        {
            var size = Math.Min(_filling.Count == 0 ? BlockPool.LargeBlock : BlockPool.BulkBlock, pool.ChunkSize);
            var block = pool.Rent(Math.Max(sizeHint, size));
            _filling.Add((block, 0));
            _room = block.Memory;
        }

        return _room;
    }

    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public override void Advance(int bytes)
    {
        if (bytes != 0)
        {
            _room = _room[bytes..];
            _unflushed += bytes;
            _filling[^1] = (_filling[^1].Block, _filling[^1].Count + bytes);
        }
    }

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        if (_filling.Count == 0)
        {
            return default;
        }

        if (_isSending)
        {
            return FlushLaterAsync(cancellationToken);
        }

        (_filling, _sending, _room, _isSending) = (_sending, _filling, default, true);
        _unflushed = 0;
        _ = SendAsync();
        return default;
    }

    /// <summary>A partly sent response leaves the connection unusable.</summary>
    public override void CancelPendingFlush()
    {
        if (_isSending)
        {
            abort();
        }
    }

    public override void Complete(Exception? exception = null)
    {
        // The connection flushes what is left, and waits for it, when it is disposed.
    }

    private async ValueTask<FlushResult> FlushLaterAsync(CancellationToken cancellation)
    {
        await Sent.WaitAsync(cancellation);
        return await FlushAsync(cancellation);
    }

    private async Detached SendAsync()
    {
        try
        {
            foreach (var (block, count) in _sending)
            {
                await stream.WriteAsync(block.Memory[..count]);
            }
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            abort();
        }
        finally
        {
            _sending.ForEach(static s => s.Block.Dispose());
            _sending.Clear();
            TaskCompletionSource? sent;
            lock (_lock)
            {
                (sent, _sent, _isSending) = (_sent, null, false);
            }

            sent?.SetResult();
        }
    }
}
