using System.Runtime.CompilerServices;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>A fast path response body that is compressed as it is read.</summary>
/// <remarks>
/// It gathers a piece, which is what has arrived, up to the buffer budget's chunk size, and compresses that in one step. If the first piece
/// is the whole body, it holds an encoder only during that step, so the next response finds the same one in the CPU's cache. Any other
/// body keeps its encoder between its pieces, and needs a place at the <see cref="ResponseCompressor"/>. Without one it passes as it is.
/// Before each further piece, the event loop serves its other connections.
/// </remarks>
internal sealed class GzipResponseBody(IResponseBodyReader source, ResponseCompressor compressor, BufferBudget budget)
    : IResponseBodyReader, IDisposable
{
    private readonly MessageBuffer _piece = new(budget);
    private readonly MessageBuffer _output = new(budget);
    private int _outputRead;
    private GzipWriter? _gzip;

    /// <summary>The wait for more of the source, at which gathering has stopped. The next wait takes it over.</summary>
    private ValueTask<int>? _waiting;
    private bool _hasSourceEnded;
    private bool _hasEncodedEnd;
    private bool _hasPlace;
    private bool _isCompressed;

    /// <summary>The bytes that it has read from the source.</summary>
    public long SourceLength { get; private set; }

    public long SizeHint => _output.Count > 0 ? _output.Count - _outputRead : BlockPool.SmallBlock;

    public bool HasEnded => _hasEncodedEnd && _output.Count == 0;

    /// <summary>Takes what has arrived without waiting for more, and decides whether the body is compressed.</summary>
    /// <returns>False if it passes as it is.</returns>
    public async PooledTask<bool> StartAsync()
    {
        await GatherAsync();
        _hasPlace = !_hasSourceEnded && compressor.TryEnter();
        _isCompressed = _hasSourceEnded || _hasPlace;
        if (_hasSourceEnded || _piece.Count > 0)
        {
            EncodePiece();
        }

        return _isCompressed;
    }

    public ValueTask<int> ReadAsync(Memory<byte> buffer)
    {
        if (_output.Count > 0 || _hasEncodedEnd)
        {
            return new(TakeOutput(buffer.Span));
        }

        if (!buffer.IsEmpty)
        {
            return ReadNextPieceAsync(buffer);
        }

        var waiting = _waiting;
        _waiting = null;
        return waiting ?? source.ReadAsync(Memory<byte>.Empty);
    }

    public void Dispose()
    {
        _gzip?.Dispose();
        _output.Clear();
        _piece.Clear();
        if (_hasPlace)
        {
            _hasPlace = false;
            compressor.Leave();
        }
    }

    /// <summary>The caller has waited for the source.</summary>
    private async ValueTask<int> ReadNextPieceAsync(Memory<byte> buffer)
    {
        await new LoopYield();
        await ReadSourceAsync();
        await GatherAsync();
        EncodePiece();
        return TakeOutput(buffer.Span);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask GatherAsync()
    {
        while (!_hasSourceEnded && !_piece.IsFull)
        {
            var waiting = source.ReadAsync(Memory<byte>.Empty);
            if (!waiting.IsCompleted)
            {
                _waiting = waiting;
                return;
            }

            await waiting;
            await ReadSourceAsync();
        }
    }

    /// <summary>Follows a wait for the source.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask ReadSourceAsync()
    {
        if (!source.HasEnded)
        {
            var count = await source.ReadAsync(_piece.GetBodyMemory(source.SizeHint, isChunked: false));
            _piece.Advance(count);
            SourceLength += count;
        }

        _hasSourceEnded = source.HasEnded;
    }

    private void EncodePiece()
    {
        if (_isCompressed)
        {
            _gzip ??= new GzipWriter(_output);
            _gzip.Write(_piece.Written.Span, isLast: _hasSourceEnded);
            _piece.Clear();
        }
        else
        {
            _output.TakeFrom(_piece);
        }

        _hasEncodedEnd = _hasSourceEnded;
    }

    private int TakeOutput(Span<byte> destination)
    {
        var count = Math.Min(destination.Length, _output.Count - _outputRead);
        _output.Written.Span.Slice(_outputRead, count).CopyTo(destination);
        _outputRead += count;
        if (_outputRead == _output.Count)
        {
            _output.Clear();
            _outputRead = 0;
        }

        return count;
    }
}
