using System.Text;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>
/// Streams one request body upstream while the response is awaited, keeping a copy of its start for retries. Available data is coalesced
/// into one write, and no buffer is held while the client is silent.
/// </summary>
/// <remarks>
/// Reading and starting the write are one step under the lock. After <see cref="Stop"/>, every byte that was read has therefore been given
/// to the upstream, and the general path can continue with the next one.
/// </remarks>
internal sealed class RequestUpload(
    IRequestBodyReader body, IUpstreamExchange upstream, long contentLength, string? announcedTrailers, int retryLimit, IdleTimer idle)
{
    private readonly Lock _lock = new();
    private readonly MessageBuffer _message = new();
    private readonly ReplayBuffer _replay = new(retryLimit);
    private TaskCompletionSource? _finishing;
    private long _count;
    private bool _hasEnded;
    private bool _isStopped;
    private bool _isFinished;
    private volatile bool _isComplete;

    /// <summary>Whether the upstream has taken the whole body.</summary>
    public bool IsComplete => _isComplete;

    /// <summary>Whether the client has sent the whole body.</summary>
    public bool IsReceived => Volatile.Read(ref _hasEnded);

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
    public void Start(MessageBuffer head)
    {
        _message.TakeFrom(head);
        _ = RunAsync();
    }

    /// <summary>The response has begun, so the request will not be retried.</summary>
    public void StopBuffering()
    {
        lock (_lock)
        {
            _replay.Release();
        }
    }

    /// <summary>Reads no more. A write in progress goes on.</summary>
    public void Stop()
    {
        lock (_lock)
        {
            _isStopped = true;
            _replay.Release();
        }
    }

    /// <summary>Like <see cref="Stop"/>, for the general path to continue.</summary>
    public SentBody Suspend()
    {
        lock (_lock)
        {
            _isStopped = true;
            _finishing = _isFinished ? null : new TaskCompletionSource();
            var pending = _finishing?.Task ?? Task.CompletedTask;
            return new SentBody(_replay, _count, contentLength < 0 ? null : contentLength, _hasEnded, pending);
        }
    }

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
                    writing = _message.Count > 0 || _hasEnded ? upstream.WriteAsync(_message, _hasEnded) : default;
                }

                await writing;
                _message.Clear();
                if (_hasEnded)
                {
                    upstream.EndRequest(isComplete: true);
                    _isComplete = true;
                    return;
                }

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
        var isChunked = contentLength < 0 && !upstream.IsHttp2;
        var isMoved = _message.Count == 0 && body.TryMoveTo(_message);
        if (isMoved)
        {
            _replay.Append(_message.Written.Span);
            _count += _message.Count;
        }

        while (!isMoved && !_message.IsFull && !body.HasEnded && body.Available is > 0 and var available)
        {
            var space = _message.GetBodyMemory(available, isChunked);
            var count = body.Read(space);
            _replay.Append(space.Span[..count]);
            _message.AdvanceBody(count, isChunked);
            _count += count;
        }

        // An HTTP/2 client may end its stream some time after the last byte that it declared.
        _hasEnded = _count == contentLength || body.HasEnded;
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
            upstream.EndRequest(isComplete: false);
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

        upstream.Abort();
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
