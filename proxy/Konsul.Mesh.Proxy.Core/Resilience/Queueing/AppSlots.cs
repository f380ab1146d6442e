namespace Konsul.Mesh.Proxy.Core.Resilience.Queueing;

/// <summary>Counts the calls that the app works on. Times are in seconds. Not thread-safe.</summary>
/// <remarks>
/// A call holds a slot until its response headers. Before those, a long poll looks like slow work, so a call is parked, and gives up its
/// slot, only on evidence: the app has promptly answered a later call while as many calls as the limit were silent, so it is not busy with
/// those. Without such evidence a call keeps its slot for a bounded time, but lends it to other routes while it is silent.
/// </remarks>
internal sealed class AppSlots
{
    /// <summary>A response within this time is prompt, and a call without one is silent.</summary>
    private const double Prompt = 1;

    /// <summary>A silent call is overtaken when another one is answered in less than this part of its age.</summary>
    private const double OvertakingShare = 0.1;

    /// <summary>The longest time for which a call keeps its slot, if it may be a long poll and if not.</summary>
    private const double PollLifetime = 10;
    private const double WorkLifetime = 60;

    private const double LatencySmoothing = 1.0 / 16;

    // The calls at the app that count or pass. Each is in one of these lists, which have the oldest first.
    private readonly LinkedList<AppCall> _work = [];
    private readonly LinkedList<AppCall> _possiblePolls = [];
    private readonly LinkedList<AppCall> _overtaken = [];

    /// <summary>The lines of the calls whose clients have left, by when the app has probably finished them.</summary>
    private readonly PriorityQueue<WaitingLine?, double> _abandoned = new();

    private double? _usualLatency;

    public LongPollRoutes LongPolls { get; } = new();

    public int Taken { get; private set; }

    /// <summary>The calls that are <see cref="CallStage.Overdue"/>.</summary>
    public int Overdue { get; private set; }

    /// <summary>The mean latency of the latest calls that held a slot to their end.</summary>
    public double UsualLatency => _usualLatency ?? Prompt;

    private IEnumerable<AppCall> Open => _work.Concat(_possiblePolls).Concat(_overtaken);

    /// <param name="stage">Counted or passing.</param>
    public void Start(AppCall call, CallStage stage, double now)
    {
        call.Stage = stage;
        call.Since = now;
        (call.MayBeLongPoll ? _possiblePolls : _work).AddLast(call.Place);
        Taken += stage == CallStage.Counted ? 1 : 0;
    }

    /// <summary>Ends a call with a successful response.</summary>
    public void Answer(AppCall call, double limit, double now)
    {
        var latency = now - call.Since;
        if (call.Stage == CallStage.Counted)
        {
            _usualLatency = double.Lerp(_usualLatency ?? latency, latency, LatencySmoothing);
        }

        End(call);
        if (latency > Prompt)
        {
            return;
        }

        LongPolls.NotePrompt(call.Route);
        var overtakenAge = Math.Max(Prompt, latency / OvertakingShare);
        while (_possiblePolls.First?.Value is { } oldest && now - oldest.Since > overtakenAge)
        {
            _possiblePolls.RemoveFirst();
            _overtaken.AddLast(oldest.Place);
            if (double.IsInfinity(limit) || LongPolls.IsKnown(oldest, now))
            {
                Park(oldest, limit, allowsAll: false, now);
            }
        }

        if (_overtaken.Count >= limit)
        {
            while (_overtaken.First is { } first)
            {
                Park(first.Value, limit, allowsAll: false, now);
            }
        }
    }

    /// <summary>
    /// A blocking app goes on working after its client has left, and says nothing. So the slot lasts the usual time, or as long again as
    /// the call has taken if that is more.
    /// </summary>
    public void Abandon(AppCall call, double now)
    {
        var finished = call.Since + Math.Min(Math.Max(UsualLatency, 2 * (now - call.Since)), PollLifetime);
        if (call.Stage == CallStage.Counted && finished > now)
        {
            Taken++;
            call.Line?.Charge(1);
            _abandoned.Enqueue(call.Line, finished);
        }

        End(call);
    }

    public void End(AppCall call)
    {
        Overdue -= call.Stage == CallStage.Overdue ? 1 : 0;
        LongPollRoutes.Leave(call);
        Release(call, CallStage.Ended);
    }

    public void FreeAbandoned(double now)
    {
        while (_abandoned.TryPeek(out var line, out var finished) && finished <= now)
        {
            _abandoned.Dequeue();
            line?.Charge(-1);
            Taken--;
        }
    }

    /// <summary>Frees the slots of the silent calls that wait for their clients, and of those that have held one for too long.</summary>
    public void FreeOverdue(double limit, double now)
    {
        foreach (var call in Open.Where(call => now - call.Since > Prompt).ToList())
        {
            var isUploading = call.IsUploading?.Invoke() == true;
            var isExpired = now - call.Since > (call.MayBeLongPoll ? PollLifetime : WorkLifetime);
            if (!isUploading && !isExpired)
            {
                continue;
            }

            // A service that has only long polls or streams never gives other evidence. A route that has been prompt hangs instead.
            var isNeverPrompt = isExpired && !LongPolls.HasBeenPrompt(call.Route);
            if (call.MayBeLongPoll && (isUploading || isNeverPrompt))
            {
                Park(call, limit, allowsAll: isNeverPrompt, now);
            }
            else
            {
                Overdue++;
                LongPollRoutes.Leave(call);
                Release(call, CallStage.Overdue);
            }
        }
    }

    /// <summary>
    /// Silent calls and known long polls lend their slots to other routes. So one slow route cannot block the others, and long polls get
    /// their evidence. A route that is not known to be prompt may be slow too. It borrows only if the silence is unusual, and only until
    /// its caller has one call more than the limit.
    /// </summary>
    /// <returns>The number of slots on loan, and the function that gives one to a call.</returns>
    public (int Slots, Predicate<AppCall> TryBorrow) FindLoan(double limit, double now)
    {
        var counted = Open.Where(call => call.Stage == CallStage.Counted).ToList();
        var slotsByCaller = counted.CountBy(call => call.Caller).ToDictionary();
        var lenders = counted.FindAll(call => now - call.Since > Prompt || LongPolls.IsKnown(call, now));
        var routes = lenders.Select(call => call.Route).ToHashSet();
        var isUnusual = lenders.Exists(call => now - call.Since > 2 * (_usualLatency ?? 0));
        return (lenders.Count, TryBorrow);

        bool TryBorrow(AppCall call)
        {
            var slots = slotsByCaller.GetValueOrDefault(call.Caller);
            var mayBorrow = !routes.Contains(call.Route) && (LongPolls.HasBeenPrompt(call.Route) || (isUnusual && slots <= limit));
            slotsByCaller[call.Caller] = slots + (mayBorrow ? 1 : 0);
            return mayBorrow;
        }
    }

    private void Park(AppCall call, double limit, bool allowsAll, double now)
    {
        LongPolls.Park(call, limit, allowsAll, now);
        Release(call, CallStage.Parked);
    }

    private void Release(AppCall call, CallStage next)
    {
        if (call.Stage == CallStage.Counted)
        {
            Taken--;
            call.Line?.Charge(-1);
        }

        call.Place.List?.Remove(call.Place);
        call.Stage = next;
    }
}
