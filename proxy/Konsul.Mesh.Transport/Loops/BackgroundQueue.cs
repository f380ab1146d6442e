namespace Konsul.Mesh.Transport.Loops;

/// <summary>
/// An event loop's low-priority work: starting new connections and streams. Each turn of the loop has an allowance for it, so a burst of
/// newcomers delays the established clients by one allowance, and not by the whole burst. Only the loop's own thread may use it.
/// </summary>
/// <remarks>
/// Work within the allowance starts at once, so the queue costs nothing outside a burst. A turn with many ready sockets takes long, and
/// gets a larger allowance, which keeps the newcomers of a saturated loop from starving.
/// </remarks>
public sealed class BackgroundQueue
{
    /// <summary>The cost of starting a request on an open connection.</summary>
    public const int RequestCost = 1;

    /// <summary>The cost of accepting a connection or serving its first request, which may have to open another one.</summary>
    public const int ConnectionCost = 4;

    internal const int MinAllowance = 16 * ConnectionCost;

    /// <summary>Beyond this length work starts at once, so that its source is slowed down as if there were no queue.</summary>
    internal const int MaxLength = 16 * 1024;

    /// <summary>A burst ends this many turns after the last work was queued or taken.</summary>
    private const int BurstTurns = 64;

    private readonly Queue<(IThreadPoolWorkItem Work, int Cost)> _waiting = new();
    private int _allowance = MinAllowance;
    private int _lengthAtTurnStart;
    private int _burstTurnsLeft;
    private bool _isClosed;

    /// <summary>Whether work has had to wait recently.</summary>
    public bool IsInBurst => _burstTurnsLeft > 0;

    internal bool IsEmpty => _waiting.Count == 0;

    /// <returns>False if the caller must <see cref="Add"/> the work instead of starting it.</returns>
    public bool TryStart(int cost)
    {
        var mayStart = (IsEmpty && _allowance > 0) || _waiting.Count >= MaxLength || _isClosed;
        _allowance -= mayStart ? cost : 0;
        return mayStart;
    }

    public void Add(Action<object?> action, object? state, int cost)
    {
        _waiting.Enqueue((new ScheduledAction(action, state), cost));
        _burstTurnsLeft = BurstTurns;
    }

    internal void BeginTurn()
    {
        _allowance = MinAllowance;
        _lengthAtTurnStart = _waiting.Count;
        _burstTurnsLeft = IsEmpty ? Math.Max(0, _burstTurnsLeft - 1) : BurstTurns;
    }

    /// <summary>Raises the allowance of a turn that had many events, not counting those whose work went into this queue.</summary>
    internal void CountEvents(int events)
    {
        var served = events - (_waiting.Count - _lengthAtTurnStart);
        _allowance += Math.Max(0, served - MinAllowance);
    }

    /// <returns>Null when the queue is empty or the turn's allowance is used up.</returns>
    internal IThreadPoolWorkItem? Take()
    {
        if ((_allowance <= 0 && !_isClosed) || !_waiting.TryDequeue(out var next))
        {
            return null;
        }

        _allowance -= next.Cost;
        return next.Work;
    }

    /// <summary>Lifts the allowance, because the loop has no further turn.</summary>
    internal void Close() => _isClosed = true;
}
