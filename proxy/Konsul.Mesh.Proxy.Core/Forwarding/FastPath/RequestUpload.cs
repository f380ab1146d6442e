using System.Text;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>
/// Streams a request body for one attempt while the response is awaited, keeping its start for retries. Available data is coalesced
/// into one write, and no buffer is held while the client is silent.
/// </summary>
/// <remarks>
/// Reading and starting the write are one step under the lock. After <see cref="Stop"/>, every byte that was read has therefore been
/// counted and copied, and the next attempt can continue behind it.
/// </remarks>
internal sealed class RequestUpload(
    IRequestBodyReader body, long contentLength, string? announcedTrailers, ReplayBuffer replay, IdleTimer idle)
{
    private readonly Lock _lock = new();
    private readonly MessageBuffer _message = new(replay.Budget);
    private TaskCompletionSource? _finishing;

    /// <summary>The previous attempt's upload, which may still be waiting for the client.</summary>
    private Task _previous = Task.CompletedTask;
    private IUpstreamExchange _upstream = null!;

    /// <summary>Bytes at the end of the replay buffer that this attempt has yet to send.</summary>
    private int _toReplay;
    private bool _isReceived;
    private long _count;
    private bool _hasEnded;
    private bool _isStopped;
    private bool _isFinished;
    private volatile bool _isComplete;

    /// <summary>Whether the upstream has taken the whole body.</summary>
    public bool IsComplete => _isComplete;

    /// <summary>Whether the client has sent the whole body.</summary>
    public bool IsReceived => Volatile.Read(ref _isReceived);

    public bool CanReplay => !replay.IsStopped && ClientFailure is null;

    /// <summary>Body bytes read so far, without framing. Final after <see cref="Stop"/>.</summary>
    public long Count => _count;

    /// <summary>Why the body could not be read. The upstream has been aborted, so that it does not accept a truncated body.</summary>
    public Exception? ClientFailure { get; private set; }

    /// <summary>Completes when nothing more is read or written. It never fails.</summary>
    public Task WhenFinished()
    {
        lock (_lock)
        {
            return _isFinished ? Task.CompletedTask : (_finishing ??= new TaskCompletionSource()).Task;
        }
    }

    /// <param name="head">Left empty. It goes out with the first bytes of the body, or alone if none have arrived.</param>
    public void Start(IUpstreamExchange exchange, MessageBuffer head)
    {
        _upstream = exchange;
        _message.TakeFrom(head);
        _ = RunAsync();
    }

    /// <summary>The request will not be retried. A replay in progress keeps the buffer until a call after <see cref="Stop"/>.</summary>
    public void StopBuffering()
    {
        lock (_lock)
        {
            replay.Stop();
            if (_toReplay == 0 || _isStopped)
            {
                replay.Release();
            }
        }
    }

    /// <summary>Reads no more. A write in progress goes on.</summary>
    public void Stop()
    {
        lock (_lock)
        {
            _isStopped = true;
        }
    }

    /// <summary>After <see cref="Stop"/>: the upload of the next attempt.</summary>
    /// <exception cref="IOException">The buffer overflowed after the retry had been decided.</exception>
    public RequestUpload Retry() => !CanReplay
        ? throw new IOException("The request body is no longer buffered.")
        : new(body, contentLength, announcedTrailers, replay, idle)
        {
            _previous = WhenFinished(),
            _toReplay = replay.Count,
            _count = _count,
            _isReceived = _isReceived,
        };

    private async Detached RunAsync()
    {
        var isReading = true;
        try
        {
            while (true)
            {
                ValueTask writing;
                lock (_lock)
                {
                    if (_isStopped)
                    {
                        return;
                    }

                    Fill();
                    isReading = false;
                    writing = _message.Count > 0 || _hasEnded ? _upstream.WriteAsync(_message, _hasEnded) : default;
                }

                await writing;
                _message.Clear();
                if (_hasEnded)
                {
                    _upstream.EndRequest(isComplete: true);
                    _isComplete = true;
                    return;
                }

                if (_toReplay > 0)
                {
                    continue;
                }

                await _previous;
                ValueTask<int> waiting;
                lock (_lock)
                {
                    isReading = true;
                    waiting = _isStopped ? default : Wait();
                }

                await waiting;
            }
        }
        catch (Exception e) when (e is OperationCanceledException || Http1Exchange.IsConnectionFailure(e))
        {
            Fail(e, isReading);
        }
        finally
        {
            _message.Clear();
            await _previous;
            Finish();
        }
    }

    private ValueTask<int> Wait()
    {
        idle.Touch();
        return body.WaitAsync();
    }

    private void Fill()
    {
        var isChunked = contentLength < 0 && !_upstream.IsHttp2;
        while (_toReplay > 0 && !_message.IsFull)
        {
            var space = _message.GetBodyMemory(_toReplay, isChunked).Span;
            var count = Math.Min(space.Length, _toReplay);
            replay.Bytes[^_toReplay..][..count].CopyTo(space);
            _message.AdvanceBody(count, isChunked);
            _toReplay -= count;
        }

        if (_toReplay > 0 || !(_isReceived || _previous.IsCompleted))
        {
            return;
        }

        var isMoved = !_isReceived && _message.Count == 0 && body.TryMoveTo(_message);
        if (isMoved)
        {
            replay.Append(_message.Written.Span);
            _count += _message.Count;
        }

        while (!isMoved && !_message.IsFull && !body.HasEnded && body.Available is > 0 and var available)
        {
            var space = _message.GetBodyMemory(available, isChunked);
            var count = body.Read(space);
            replay.Append(space.Span[..count]);
            _message.AdvanceBody(count, isChunked);
            _count += count;
        }

        // An HTTP/2 client may end its stream some time after the last byte that it declared.
        _isReceived = _hasEnded = _count == contentLength || body.HasEnded;
        if (!_hasEnded)
        {
            return;
        }

        _message.BeginTrailers(isChunked);
        for (var fields = new FieldLines(announcedTrailers is null ? default : body.Trailers); fields.MoveNext();)
        {
            if (TrailersAndHints.IsForwarded(Encoding.Latin1.GetString(fields.Name), announcedTrailers!))
            {
                _message.Append(fields.Line);
            }
        }

        _message.EndTrailers(isChunked);
    }

    private void Fail(Exception failure, bool isReading)
    {
        if (!isReading)
        {
            // The upstream may have responded without wanting the rest, so the response decides.
            _upstream.EndRequest(isComplete: false);
            return;
        }

        lock (_lock)
        {
            if (_isStopped)
            {
                return;
            }

            ClientFailure = failure;
        }

        _upstream.Abort();
    }

    private void Finish()
    {
        lock (_lock)
        {
            _isFinished = true;
        }

        _finishing?.SetResult();
    }
}
