using System.Buffers;
using System.IO.Pipelines;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Connections;

/// <summary>Offers requests to the interceptor before the parser sees them.</summary>
internal sealed partial class PrefetchPipeReader
{
    private bool _isTaken;
    private bool _isBetweenRequests = true;
    private InterceptorWait? _more;

    /// <summary>Null: the parser sees everything. Set before the first read.</summary>
    public IRequestInterceptor? Interceptor { get; set; }

    /// <summary>Signals that the parser has finished a request, so the next bytes start a new one.</summary>
    public void ExpectRequest() => _isBetweenRequests = true;

    /// <summary>Completes a request that the interceptor served.</summary>
    /// <param name="count">The number of bytes to consume.</param>
    /// <param name="isLast">Whether the parser sees the end of input next, even if more has arrived.</param>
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

    /// <summary>The unconsumed bytes; empty if the interceptor has examined all of it.</summary>
    public ReadOnlySequence<byte> PeekIntercepted()
    {
        lock (_lock)
        {
            return _allExamined ? default : _unread.Bytes;
        }
    }

    /// <summary>Like <see cref="AdvanceTo(SequencePosition, SequencePosition)"/>, with the number of bytes known to follow.</summary>
    public void ConsumeIntercepted(SequencePosition consumed, SequencePosition examined, long expected)
    {
        _unread.Expected = expected;
        AdvanceTo(consumed, examined);
    }

    /// <summary>Consumes a large block of a body by giving it away, which saves a copy.</summary>
    /// <param name="expected">The bytes of the body that have not been consumed.</param>
    /// <returns>Null when the first block is small, or holds more than that.</returns>
    public (IMemoryOwner<byte> Block, Memory<byte> Bytes)? TakeIntercepted(long expected)
    {
        (IMemoryOwner<byte> Block, Memory<byte> Bytes)? taken;
        bool start;
        lock (_lock)
        {
            if ((taken = _unread.TakeFirst(BlockPool.SmallBlock, expected, IsFilling)) is not { } block)
            {
                return null;
            }

            _unread.Expected = expected - block.Bytes.Length;
            _allExamined = _unread.Bytes.IsEmpty;
            start = _allExamined && !_finished && !_completed && BeginReceive(isFlowing: _unread.Expected > 0 && Movable is null);
        }

        if (start)
        {
            Receive();
        }

        return taken;
    }

    /// <summary>Waits until there is something to peek at, or the request has been completed or declined.</summary>
    /// <exception cref="IOException">The input has ended.</exception>
    public ValueTask<int> WaitInterceptedAsync()
    {
        ValueTask<int> waiting;
        bool start;
        lock (_lock)
        {
            if (!_allExamined || _finished)
            {
                return _allExamined ? ValueTask.FromException<int>(InterceptorWait.Truncated(_error)) : default;
            }

            waiting = (_more ??= new InterceptorWait()).Begin();
            start = BeginReceive();
        }

        if (start)
        {
            Receive();
        }

        return waiting;
    }

    /// <summary>Passes the intercepted request to the parser.</summary>
    private void DeclineIntercepted()
    {
        ReadResult result;
        Exception? error;
        bool wasWaiting;
        lock (_lock)
        {
            wasWaiting = _more?.TryEnd() is true;
            _unread.Expected = 0;

            _isTaken = _waiting = _isBetweenRequests = false;
            result = new ReadResult(_unread.Bytes, _canceled, IsCompleted);
            error = _canceled || !result.Buffer.IsEmpty ? null : _error;
            _canceled = false;
        }

        if (wasWaiting)
        {
            _more!.Complete(null);
        }

        Wake(result, error);
    }

    /// <summary>Passes an incomplete request to the parser, if the interceptor is still waiting for the rest.</summary>
    /// <returns>False while the interceptor is examining bytes; call again later.</returns>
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

            if (taking == InterceptResult.Accepted && !_receiving)
            {
                // A client's requests tend to be alike, and a head that arrives in one block is neither copied nor parsed twice.
                _lazy?.Size = bytes.Length > BlockPool.SmallBlock ? BlockPool.LargeBlock : BlockPool.SmallBlock;
            }

            // Keep a receive pending to detect a disconnect while the request is served.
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
