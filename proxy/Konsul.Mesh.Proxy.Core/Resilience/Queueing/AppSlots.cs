namespace Konsul.Mesh.Proxy.Core.Resilience.Queueing;

/// <summary>Counts the calls that the app works on. Times are in seconds. Not thread-safe.</summary>
/// <remarks>
/// A call holds a slot until its response headers. Before those, a long poll looks like slow work, so a call is parked, and gives up its
/// slot, only on evidence: a much later call has been answered promptly, so the app is not busy with it. Without such evidence it keeps the
/// slot for a bounded time.
/// </remarks>
internal sealed class AppSlots
{
    /// <summary>A response within this time is prompt, and a call without one is silent.</summary>
    private const double Prompt = 1;

    /// <summary>A silent call is parked when another one is answered in less than this part of its age.</summary>
    private const double OvertakingShare = 0.1;

    /// <summary>The longest time for which a call keeps its slot, if it may be a long poll and if not.</summary>
    private const double PollLifetime = 10;
    private const double WorkLifetime = 60;

    private const double LatencySmoothing = 1.0 / 16;

    /// <summary>The calls at the app that are not parked, oldest first.</summary>
    private readonly LinkedList<AppCall> _work = [];
    private readonly LinkedList<AppCall> _possiblePolls = [];

    /// <summary>The lines of the calls whose clients have left, by when the app has probably finished them.</summary>
    private readonly PriorityQueue<WaitingLine?, double> _abandoned = new();

    private double? _usualLatency;

    public LongPollRoutes LongPolls { get; } = new();

    public int Taken { get; private set; }

    /// <summary>The mean latency of the latest calls that held a slot to their end.</summary>
    public double UsualLatency => _usualLatency ?? Prompt;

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
            LongPolls.Park(oldest, limit, allowsAll: false, now);
            Park(oldest);
        }
    }

    /// <summary>A blocking app goes on working after its client has left, and says nothing. So the slot lasts the usual time.</summary>
    public void Abandon(AppCall call, double now)
    {
        var finished = call.Since + Math.Min(UsualLatency, PollLifetime);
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
        LongPollRoutes.Leave(call);
        Park(call);
        call.Stage = CallStage.Ended;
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

    /// <summary>Parks the silent calls that wait for their clients, and those that have held a slot for too long.</summary>
    public void ParkOverdue(double limit, double now)
    {
        foreach (var call in Silent(_work, now).Concat(Silent(_possiblePolls, now)).ToList())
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
                LongPolls.Park(call, limit, allowsAll: isNeverPrompt, now);
            }
            else
            {
                LongPollRoutes.Leave(call);
            }

            Park(call);
        }
    }

    /// <summary>
    /// While every slot is held by a silent call, one call of another route may exceed the limit. So one slow route cannot block the others,
    /// and long polls get their evidence. A route that is not known to be prompt waits longer, as it may be slow work too.
    /// </summary>
    /// <returns>Selects the calls that may; null if none does.</returns>
    public Predicate<AppCall>? FindStall(double now)
    {
        var counted = _work.Concat(_possiblePolls).Where(call => call.Stage == CallStage.Counted).ToList();
        var silence = now - counted.Max(call => (double?)call.Since);
        if (silence is not > Prompt)
        {
            return null;
        }

        var routes = counted.Select(call => call.Route).ToHashSet();
        var isUnusual = silence > 2 * (_usualLatency ?? 0);
        return call => !routes.Contains(call.Route) && (isUnusual || LongPolls.HasBeenPrompt(call.Route));
    }

    private static IEnumerable<AppCall> Silent(LinkedList<AppCall> calls, double now) => calls.TakeWhile(call => now - call.Since > Prompt);

    private void Park(AppCall call)
    {
        if (call.Stage == CallStage.Counted)
        {
            Taken--;
            call.Line?.Charge(-1);
        }

        call.Place.List?.Remove(call.Place);
        call.Stage = CallStage.Parked;
    }
}
