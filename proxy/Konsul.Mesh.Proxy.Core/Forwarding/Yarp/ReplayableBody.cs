using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Http.Streams;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// A request body that buffers what has been read until the response starts, so that a retry can replay it. A body that exceeds the limit
/// is no longer buffered and cannot be retried. Reused with its request context; one reader at a time.
/// </summary>
/// <param name="limit">Bytes.</param>
internal sealed class ReplayableBody(int limit, BufferBudget budget) : ReadOnlyStream
{
    private readonly Lock _lock = new();
    private readonly ReplayBuffer _replay = new(limit, budget);
    private PipeReader? _body;
    private MemoryStream? _unread;
    private int _position;
    private bool _ended;

    /// <summary>Whether the request can have a body at all.</summary>
    public bool Exists => _body is not null;

    /// <summary>Whether the body is absent or fully received.</summary>
    public bool IsReceived => _body is null || _ended;

    /// <summary>Whether reading from the client has failed. This is known before the request's token is canceled.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>Bytes read from the client, without framing. Replays do not count.</summary>
    public long Count { get; private set; }

    /// <summary>A read that would take <see cref="Count"/> above this fails.</summary>
    public long MaxBytes { get; set; }

    /// <summary>Whether the request can be sent again from its first byte.</summary>
    public bool CanRewind
    {
        get
        {
            lock (_lock)
            {
                return !_replay.IsStopped;
            }
        }
    }

    /// <summary>Wraps the request's body, if it has one.</summary>
    public void Begin(HttpContext http)
    {
        _replay.Restart();
        (_ended, _position, Count, HasFailed) = (false, 0, 0, false);
        MaxBytes = long.MaxValue;
        var canHaveBody = http.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true };
        if (!canHaveBody && http.Request.Headers.Trailer.Count > 0 && HttpProtocol.IsHttp2(http.Request.Protocol))
        {
            // Kestrel reports no body if a stream has already ended without DATA, and YARP would then send no trailers.
            http.Features.Set<IHttpRequestBodyDetectionFeature>(new EmptyBody());
            canHaveBody = true;
        }

        if (canHaveBody)
        {
            _body = http.Request.BodyReader;
            http.Request.Body = this;
        }
    }

    /// <summary>Puts back everything that was read before the first attempt, and disposes it once it has been read again.</summary>
    public void Unread(MemoryStream bytes)
    {
        _replay.Restart();
        (_unread, _position, Count, _ended) = (bytes, 0, 0, false);
    }

    /// <summary>Rewinds to the first byte. No read may be in progress.</summary>
    public void Rewind()
    {
        lock (_lock)
        {
            _position = _replay.IsStopped ? throw new InvalidOperationException("The request body is no longer buffered.") : 0;
        }
    }

    /// <summary>Releases the buffer once the request will not be retried. Safe during a read.</summary>
    public void StopBuffering()
    {
        lock (_lock)
        {
            _replay.Stop();
            if (_position == _replay.Count)
            {
                Release();
            }
        }
    }

    public void End()
    {
        lock (_lock)
        {
            _unread?.Dispose();
            (_body, _unread) = (null, null);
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
            if (_position < _replay.Count)
            {
                return new ValueTask<int>(Replay(buffer.Span));
            }

            if (_unread is { } unread)
            {
                if (unread.Position < unread.Length)
                {
                    return new ValueTask<int>(Keep(buffer.Span, unread.Read(buffer.Span)));
                }

                unread.Dispose();
                _unread = null;
            }
        }

        if (_ended)
        {
            return new ValueTask<int>(0);
        }

        var read = ReadClientAsync();
        if (!read.IsCompletedSuccessfully)
        {
            return WaitAsync(read, buffer, cancellationToken);
        }

        var result = read.Result;
        return HasNothing(result) ? WaitAsync(new(result), buffer, cancellationToken) : new(Take(result, buffer.Span));
    }

    /// <summary>
    /// Keeps the body readable for the next attempt if this one is canceled. Kestrel allows no further reads after a read's token is
    /// canceled.
    /// </summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<int> WaitAsync(ValueTask<ReadResult> read, Memory<byte> buffer, CancellationToken cancellation)
    {
        var body = _body!;
        while (true)
        {
            ReadResult result;
            using (cancellation.UnsafeRegister(static b => CancelRead((PipeReader)b!), body))
            {
                result = await read;
            }

            if (!HasNothing(result))
            {
                return Take(result, buffer.Span);
            }

            body.AdvanceTo(result.Buffer.Start);
            cancellation.ThrowIfCancellationRequested();
            read = ReadClientAsync();
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ReadResult> ReadClientAsync()
    {
        try
        {
            return await _body!.ReadAsync(CancellationToken.None);
        }
        catch (IOException)
        {
            HasFailed = true;
            throw;
        }
    }

    private static void CancelRead(PipeReader body)
    {
        try
        {
            body.CancelPendingRead();
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // Kestrel throws once the request has been aborted, which ends the read too.
        }
    }

    private static bool HasNothing(ReadResult result) => result.IsCanceled || (result.Buffer.IsEmpty && !result.IsCompleted);

    private int Take(ReadResult result, Span<byte> buffer)
    {
        var count = (int)Math.Min(buffer.Length, result.Buffer.Length);
        var taken = result.Buffer.Slice(0, count);
        taken.CopyTo(buffer);
        _body!.AdvanceTo(taken.End);
        if (count > MaxBytes - Count)
        {
            HasFailed = true;
            throw new BadHttpRequestException("The request body is too large.", StatusCodes.Status413PayloadTooLarge);
        }

        return Keep(buffer, count);
    }

    private int Replay(Span<byte> buffer)
    {
        var count = Math.Min(buffer.Length, _replay.Count - _position);
        _replay.Bytes.Slice(_position, count).CopyTo(buffer);
        _position += count;
        if (_replay.IsStopped && _position == _replay.Count)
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
            _replay.Append(buffer[..count]);
            _position = _replay.Count;
            Count += count;
            return count;
        }
    }

    private void Release()
    {
        _replay.Release();
        _position = 0;
    }

    private sealed class EmptyBody : IHttpRequestBodyDetectionFeature
    {
        public bool CanHaveBody => true;
    }
}
