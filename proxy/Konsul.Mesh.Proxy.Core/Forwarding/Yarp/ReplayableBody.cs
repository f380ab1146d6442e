using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Http.Streams;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// A request body that buffers what has been read until the response starts, so that a retry can replay it. A body that exceeds the limit
/// is no longer buffered and cannot be retried. Reused with its request context; one reader at a time.
/// </summary>
/// <param name="limit">Bytes.</param>
internal sealed class ReplayableBody(int limit) : ReadOnlyStream
{
    private const int FirstSize = 4096;
    private readonly Lock _lock = new();
    private PipeReader? _body;
    private byte[]? _buffer;
    private int _count;
    private int _position;
    private bool _isBufferingStopped;
    private bool _ended;

    /// <summary>Whether nothing of it is left to read, from the client or at all.</summary>
    public bool IsReceived => _body is null || _ended;

    /// <summary>Whether the request can be sent again from its first byte.</summary>
    public bool CanRewind
    {
        get
        {
            lock (_lock)
            {
                return !_isBufferingStopped;
            }
        }
    }

    /// <summary>Puts itself between the request and its reader, if there is a body.</summary>
    public void Begin(HttpContext http)
    {
        _isBufferingStopped = _ended = false;
        if (http.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true })
        {
            _body = http.Request.BodyReader;
            http.Request.Body = this;
        }
    }

    /// <summary>After a 101, reads what follows the request on its connection.</summary>
    public void ContinueWith(PipeReader connection) => (_body, _ended) = (connection, false);

    /// <summary>Back to the first byte; only when nobody reads.</summary>
    public void Rewind()
    {
        lock (_lock)
        {
            _position = _isBufferingStopped ? throw new InvalidOperationException("The request body is no longer buffered.") : 0;
        }
    }

    /// <summary>The request will not be sent again: what is held is given up. May be called while somebody reads.</summary>
    public void StopBuffering()
    {
        lock (_lock)
        {
            _isBufferingStopped = true;
            if (_position == _count)
            {
                Release();
            }
        }
    }

    public void End()
    {
        lock (_lock)
        {
            _isBufferingStopped = true;
            _body = null;
            Release();
        }
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (cancellationToken.IsCancellationRequested)
        {
            return ValueTask.FromCanceled<int>(cancellationToken);
        }

        lock (_lock)
        {
            if (_position < _count)
            {
                return new ValueTask<int>(Replay(buffer.Span));
            }
        }

        if (_ended)
        {
            return new ValueTask<int>(0);
        }

        var read = _body!.ReadAsync(CancellationToken.None);
        if (!read.IsCompletedSuccessfully)
        {
            return WaitAsync(read, buffer, cancellationToken);
        }

        var result = read.Result;
        return HasNothing(result) ? WaitAsync(new(result), buffer, cancellationToken) : new(Take(result, buffer.Span));
    }

    /// <summary>An attempt that is given up meanwhile leaves the body to the next one: Kestrel allows no further read after one whose token was cancelled.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<int> WaitAsync(ValueTask<ReadResult> read, Memory<byte> buffer, CancellationToken cancellation)
    {
        var body = _body!;
        while (true)
        {
            ReadResult result;
            using (cancellation.UnsafeRegister(static b => ((PipeReader)b!).CancelPendingRead(), body))
            {
                result = await read.ConfigureAwait(false);
            }

            if (!HasNothing(result))
            {
                return Take(result, buffer.Span);
            }

            body.AdvanceTo(result.Buffer.Start);
            cancellation.ThrowIfCancellationRequested();
            read = body.ReadAsync(CancellationToken.None);
        }
    }

    private static bool HasNothing(ReadResult result) => result.IsCanceled || (result.Buffer.IsEmpty && !result.IsCompleted);

    private int Take(ReadResult result, Span<byte> buffer)
    {
        var count = (int)Math.Min(buffer.Length, result.Buffer.Length);
        var taken = result.Buffer.Slice(0, count);
        taken.CopyTo(buffer);
        _body!.AdvanceTo(taken.End);
        return Keep(buffer, count);
    }

    private int Replay(Span<byte> buffer)
    {
        var count = Math.Min(buffer.Length, _count - _position);
        _buffer.AsSpan(_position, count).CopyTo(buffer);
        _position += count;
        if (_isBufferingStopped && _position == _count)
        {
            Release();
        }

        return count;
    }

    private int Keep(ReadOnlySpan<byte> buffer, int count)
    {
        _ended = count == 0 && !buffer.IsEmpty;
        lock (_lock)
        {
            if (_isBufferingStopped || count == 0)
            {
                return count;
            }

            if (_count + count > limit)
            {
                _isBufferingStopped = true;
                Release();
                return count;
            }

            Reserve(_count + count);
            buffer[..count].CopyTo(_buffer.AsSpan(_count));
            _position = _count += count;
            return count;
        }
    }

    private void Reserve(int size)
    {
        if (_buffer?.Length >= size)
        {
            return;
        }

        var larger = ArrayPool<byte>.Shared.Rent(Math.Max(size, _buffer is null ? FirstSize : _buffer.Length * 4));
        if (_buffer is not null)
        {
            _buffer.AsSpan(0, _count).CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_buffer);
        }

        _buffer = larger;
    }

    private void Release()
    {
        if (_buffer is not null)
        {
            ArrayPool<byte>.Shared.Return(_buffer);
        }

        (_buffer, _count, _position) = (null, 0, 0);
    }
}
