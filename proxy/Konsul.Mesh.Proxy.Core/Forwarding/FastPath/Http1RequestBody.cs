using System.Buffers;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Connections;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>Reads the streamed request bodies of one HTTP/1.1 connection in Kestrel's place.</summary>
internal sealed class Http1RequestBody(StreamConnection connection) : IRequestBodyReader
{
    private const int MaxTrailerBytes = 16 * 1024;
    private ChunkedDecoder? _chunks;
    private bool _isChunked;
    private long _left;
    private byte[]? _trailers;

    public long Available => connection.PeekIntercepted().Length;

    public bool HasEnded => _isChunked ? _chunks!.IsEnd : _left == 0;

    public ReadOnlySpan<byte> Trailers => _isChunked ? _trailers ??= _chunks!.TrailerText() : default;

    private long DataLeft => _isChunked ? _chunks!.DataLeft : _left;

    /// <summary>Consumes the head of a request.</summary>
    public void Begin(in PlainRequest request)
    {
        (_isChunked, _left, _trailers) = (request.Head.IsChunked, request.BodyLength, null);
        if (_isChunked)
        {
            (_chunks ??= new ChunkedDecoder(new ResponseHead(MaxTrailerBytes)) { IsStrict = true }).Restart();
        }

        var end = connection.PeekIntercepted().GetPosition(request.Head.Read);
        connection.ConsumeIntercepted(end, end, _left);
    }

    public int Read(Memory<byte> destination)
    {
        var bytes = connection.PeekIntercepted();
        var (total, isStalled) = (0, false);
        while (!HasEnded && !isStalled && (total < destination.Length || DataLeft == 0))
        {
            var count = (int)Math.Min(Math.Min(DataLeft, bytes.Length), destination.Length - total);
            if (count > 0)
            {
                bytes.Slice(0, count).CopyTo(destination.Span[total..]);
                total += count;
                Took(count);
            }
            else if (_isChunked)
            {
                count = _chunks!.Advance(Framing(bytes));
            }

            bytes = bytes.Slice(count);
            isStalled = count == 0;
        }

        connection.ConsumeIntercepted(bytes.Start, isStalled ? bytes.End : bytes.Start, DataLeft);
        return total;
    }

    public bool TryMoveTo(MessageBuffer message)
    {
        if (_isChunked || connection.TakeIntercepted(_left) is not var (block, bytes))
        {
            return false;
        }

        _left -= bytes.Length;
        message.Adopt(block, bytes);
        return true;
    }

    public ValueTask<int> WaitAsync() => connection.WaitInterceptedAsync();

    /// <summary>Discards the rest of the body, so that it is not taken for the next request.</summary>
    /// <param name="reading">Completes when the last reader has stopped.</param>
    public async Task DrainAsync(Task reading)
    {
        await reading;
        while (!HasEnded)
        {
            await WaitAsync();
            using var scratch = connection.Pool.Rent(BlockPool.SmallBlock);
            Read(scratch.Memory);
        }
    }

    private void Took(int count)
    {
        if (_isChunked)
        {
            _chunks!.TookData(count);
        }
        else
        {
            _left -= count;
        }
    }

    /// <summary>The decoder needs a size line or the trailers in one piece, even if they span blocks.</summary>
    private ReadOnlySpan<byte> Framing(in ReadOnlySequence<byte> bytes)
    {
        var needed = (int)Math.Min(bytes.Length, (_chunks!.IsInTrailers ? MaxTrailerBytes : ChunkedDecoder.MaxLine) + 4);
        return bytes.FirstSpan.Length >= needed ? bytes.FirstSpan[..needed] : bytes.Slice(0, needed).ToArray();
    }
}
