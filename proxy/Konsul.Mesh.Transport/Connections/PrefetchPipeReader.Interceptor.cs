using System.Buffers;
using System.IO.Pipelines;

namespace Konsul.Mesh.Transport.Connections;

/// <summary>What has to do with who sees requests before the parser does.</summary>
internal sealed partial class PrefetchPipeReader
{
    private bool _isTaken;
    private bool _isBetweenRequests = true;

    /// <summary>Null: the parser sees everything. Set before the first read.</summary>
    public IRequestInterceptor? Interceptor { get; set; }

    /// <summary>The parser has ended a request, and nothing else of it will be read: what it reads next is the head of another one.</summary>
    public void ExpectRequest() => _isBetweenRequests = true;

    /// <summary>The interceptor has answered the first bytes that it was shown.</summary>
    /// <param name="count">How many.</param>
    /// <param name="isLast">Whether the parser is to find the end behind them, whatever else has come.</param>
    public void CompleteIntercepted(long count, bool isLast)
    {
        bool isForParser;
        bool start;
        lock (_lock)
        {
            _unread.ReleaseUntil(isLast ? _unread.Bytes.End : _unread.Bytes.GetPosition(count), IsFilling);
            _finished |= isLast;
            _allExamined = _unread.Bytes.IsEmpty;
            isForParser = _canceled || _finished || !_allExamined;
            _isTaken = isForParser;
            start = !isForParser && BeginReceive();
        }

        if (isForParser)
        {
            DeclineIntercepted();
        }
        else if (start)
        {
            Receive();
        }
    }

    /// <summary>The interceptor does not want what it was shown.</summary>
    public void DeclineIntercepted()
    {
        ReadResult result;
        Exception? error;
        lock (_lock)
        {
            _isTaken = _waiting = _isBetweenRequests = false;
            result = new ReadResult(_unread.Bytes, _canceled, IsCompleted);
            error = _canceled || !result.Buffer.IsEmpty ? null : _error;
            _canceled = false;
        }

        Wake(result, error);
    }

    /// <summary>If the interceptor still waits for the rest of a request, the parser gets what there is.</summary>
    /// <returns>False when the interceptor looks at bytes just now: it is to be asked again.</returns>
    public bool TryStopGathering()
    {
        lock (_lock)
        {
            if (!_waiting || _isTaken || _allExamined)
            {
                return !_isTaken;
            }

            _isTaken = true;
        }

        DeclineIntercepted();
        return true;
    }

    /// <summary>
    /// Under the lock. Once the parser has seen the beginning of a request, the interceptor must not take its rest for another one.
    /// </summary>
    private ReadResult Canceled()
    {
        _canceled = false;
        _isBetweenRequests &= _unread.Bytes.IsEmpty;
        return new ReadResult(_unread.Bytes, isCanceled: true, isCompleted: false);
    }

    private void Offer(ReadOnlySequence<byte> bytes)
    {
        var taking = Interceptor!.Intercept(bytes);
        bool isForParser;
        bool start;
        lock (_lock)
        {
            isForParser = taking == InterceptResult.Declined || (taking == InterceptResult.Incomplete && _canceled);

            // A client that goes away is noticed while it is answered.
            start = !isForParser && _isTaken && !_finished && BeginReceive();
            _isTaken &= isForParser || taking == InterceptResult.Accepted;
        }

        if (isForParser)
        {
            DeclineIntercepted();
        }
        else if (start)
        {
            Receive();
        }
    }
}
