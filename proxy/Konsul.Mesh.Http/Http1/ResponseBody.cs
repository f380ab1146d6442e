using System.Runtime.CompilerServices;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Http.Streams;

namespace Konsul.Mesh.Http.Http1;

/// <summary>
/// A response body. Buffered data is copied, and the rest is received directly into the caller's memory. A zero-byte read waits without a
/// buffer. Reading to the end releases the connection; disposing earlier closes it.
/// </summary>
public sealed class ResponseBody : ReadOnlyStream
{
    private readonly Http1Exchange _exchange;
    private readonly Http1Connection _connection;
    private readonly BodyFraming _framing;
    private readonly HttpResponseMessage? _response;
    private readonly ChunkedDecoder? _chunks;
    private long _left;
    private bool _ended;
    private int _disposed;

    /// <param name="exchange">Notified when the body has ended.</param>
    /// <param name="length">The Content-Length, if that frames the body.</param>
    /// <param name="response">Gets the trailers; if null, <see cref="Trailers"/> does.</param>
    public ResponseBody(Http1Exchange exchange, BodyFraming framing, long length, HttpResponseMessage? response)
    {
        _exchange = exchange;
        _connection = exchange.Connection;
        _framing = framing;
        _response = response;
        _left = framing == BodyFraming.UntilClose ? long.MaxValue : length;
        _chunks = framing == BodyFraming.Chunked ? new ChunkedDecoder(_connection.Head) { IsTextOnly = response is null } : null;
        _ended = framing == BodyFraming.None;
    }

    /// <summary>Whether all of it was read.</summary>
    public bool HasEnded => _ended;

    /// <summary>About how many bytes the next read may return.</summary>
    public long SizeHint => Math.Max(DataLeft, _connection.Unread.Length);

    /// <summary>The trailers as field lines, once it has ended.</summary>
    public byte[]? Trailers { get; private set; }

    private long DataLeft => _chunks?.DataLeft ?? _left;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_ended)
        {
            return new ValueTask<int>(0);
        }

        ObjectDisposedException.ThrowIf(Volatile.Read(ref _disposed) != 0, this);
        try
        {
            if (TryTake(buffer.Span, out var count))
            {
                return new ValueTask<int>(count);
            }
        }
        catch (HttpIOException e)
        {
            _exchange.ResponseEnded(whole: false);
            return ValueTask.FromException<int>(e);
        }

        return ReceiveAsync(buffer, cancellationToken);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing && Interlocked.Exchange(ref _disposed, 1) == 0)
        {
            _exchange.ResponseEnded(whole: false);
        }

        base.Dispose(disposing);
    }

    /// <summary>Reads from the buffered data.</summary>
    /// <returns>False when more must be received first.</returns>
    private bool TryTake(Span<byte> destination, out int count)
    {
        count = 0;
        if (_chunks is not null)
        {
            _connection.Consume(_chunks.Advance(_connection.Unread));
            if (_chunks.IsEnd)
            {
                TakeTrailers();
                End(whole: true);
                return true;
            }
        }

        var unread = _connection.Unread;
        if (unread.IsEmpty || DataLeft == 0)
        {
            return false;
        }

        count = (int)Math.Min(Math.Min(unread.Length, destination.Length), DataLeft);
        unread[..count].CopyTo(destination);
        _connection.Consume(count);
        Took(count);
        return true;
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<int> ReceiveAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        // The request's own token is watched for the whole exchange.
        using var registration = cancellation == _exchange.Cancellation
            ? default
            : cancellation.UnsafeRegister(static c => ((Http1Connection)c!).Abort(), _connection);
        try
        {
            while (true)
            {
                int count;
                if (DataLeft > 0)
                {
                    count = await _connection.ReceiveAsync(buffer[..(int)Math.Min(buffer.Length, DataLeft)]);
                    return buffer.IsEmpty || Received(count) ? count : 0;
                }

                count = await _connection.ReceiveAsync();
                _connection.Received(count);
                if (count == 0)
                {
                    throw ResponseErrors.Truncated();
                }

                if (TryTake(buffer.Span, out var taken))
                {
                    return taken;
                }
            }
        }
        catch (Exception e) when (Http1Exchange.IsConnectionFailure(e))
        {
            _exchange.ResponseEnded(whole: false);
            cancellation.ThrowIfCancellationRequested();
            throw _exchange.Translate(e);
        }
    }

    /// <returns>False at the end of a body that ends with the connection.</returns>
    private bool Received(int count)
    {
        if (count > 0)
        {
            Took(count);
            return true;
        }

        if (_framing != BodyFraming.UntilClose)
        {
            throw ResponseErrors.Truncated();
        }

        End(whole: true);
        return false;
    }

    private void Took(int count)
    {
        if (_chunks is not null)
        {
            _chunks.TookData(count);
            return;
        }

        if (_framing == BodyFraming.Length && (_left -= count) == 0)
        {
            End(whole: true);
        }
    }

    private void TakeTrailers()
    {
        if (_response is null)
        {
            Trailers = _chunks!.TrailerText();
            return;
        }

        foreach (var (name, value) in _connection.Head.Fields)
        {
            _response.TrailingHeaders.TryAddWithoutValidation(name, value);
        }
    }

    private void End(bool whole)
    {
        _ended = true;
        _exchange.ResponseEnded(whole);
    }
}
