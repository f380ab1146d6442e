using System.Collections.Immutable;
using Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;

namespace Konsul.Mesh.Proxy.Core.Resilience.Queueing;

/// <summary>
/// Decides which calls an instance's app gets, which wait, and which are refused. It has no clock, and times are in seconds.
/// Not thread-safe.
/// </summary>
/// <remarks>
/// The app gets as many calls as the limit has <see cref="AppSlots"/>. The others wait in a <see cref="WaitingLine"/>, where callers take
/// turns. Waiting loses no call, so a call is refused only when a response would be too late anyway, or when the
/// <see cref="FloodDetector"/> shows that the app will not catch up. Then only the longest lines lose calls.
/// </remarks>
internal sealed class AdmissionController
{
    /// <summary>How often <see cref="Tick"/> is due while calls wait.</summary>
    public const double TickSeconds = 0.05;

    /// <summary>Beyond this number, the longest lines lose their oldest calls.</summary>
    public const int MaxWaiting = 10_000;

    private const double LongestWait = 60;

    /// <summary>The least time for which a call waits in a flood. It is short, so that another instance can still serve the call.</summary>
    private const double WaitInFlood = 0.5;

    private readonly AppSlots _slots = new();
    private readonly WaitingLine _queue = new();
    private double _fixedLimit = double.PositiveInfinity;
    private ImmutableArray<string> _priority = [];

    /// <summary>Null unless the limit is automatic.</summary>
    private AutomaticLimit? _automatic;

    /// <summary>That of the current or the last queue.</summary>
    private FloodDetector _flood = new(start: 0);

    public int Waiting => _queue.Length;

    /// <param name="fixedLimit">Infinity for none.</param>
    /// <param name="priority">The callers that go first, in that order.</param>
    public void Configure(double fixedLimit, bool isAutomatic, ImmutableArray<string> priority, double now)
    {
        _fixedLimit = fixedLimit;
        _automatic = isAutomatic ? _automatic ?? new AutomaticLimit() : null;
        _priority = priority;
        Dispatch(now);
    }

    /// <returns>Infinity while there is none.</returns>
    public double LimitAt(double now) => Math.Ceiling(Math.Min(_fixedLimit, _automatic?.LimitAt(now) ?? double.PositiveInfinity));

    /// <returns>False if the call must wait, for which <see cref="Enqueue"/> follows.</returns>
    public bool TryStart(AppCall call, double now)
    {
        if (_slots.LongPolls.TryPass(call, now))
        {
            Start(call, CallStage.Passing, now);
            return true;
        }

        if (Waiting > 0 || !HasFreeSlot(now))
        {
            return false;
        }

        Start(call, CallStage.Counted, now);
        return true;
    }

    public void Enqueue(AppCall call, double now)
    {
        if (Waiting == 0)
        {
            _flood = new FloodDetector(now);
        }

        _flood.CountArrival();

        var caller = _queue.Member(call.Caller);
        var position = _priority.IndexOf(call.Caller);
        caller.Rank = position >= 0 ? position : _priority.Length;
        call.Since = now;
        caller.Member(call.Client).Add(call);
        Dispatch(now);
    }

    /// <summary>The client of a call has left. It does nothing once the wait has ended.</summary>
    public void Cancel(AppCall call)
    {
        if (call.Stage == CallStage.Waiting)
        {
            Drop(call, _flood.IsFlooded ? Admission.Refused : Admission.Canceled);
        }
    }

    /// <summary>Ends a call that went to the app. It does nothing the second time.</summary>
    /// <param name="isAbandoned">Whether its client left or its time ran out, so that the app may still work on it.</param>
    public void End(AppCall call, CallResult result, bool isAbandoned, double now)
    {
        if (call.Stage == CallStage.Ended)
        {
            return;
        }

        if (call.Stage == CallStage.Counted && !isAbandoned)
        {
            _flood.CountResponse();
        }

        call.Observer?.EndCall(result, isAbandoned, call.Since, now);
        if (result == CallResult.Answered)
        {
            _slots.Answer(call, LimitAt(now), now);
        }
        else if (isAbandoned)
        {
            _slots.Abandon(call, now);
        }
        else
        {
            _slots.End(call);
        }

        Dispatch(now);
    }

    /// <summary>Does what is due because time has passed.</summary>
    public void Tick(double now)
    {
        _slots.FreeOverdue(LimitAt(now), now);
        _flood.Update(_slots.UsualLatency, now);
        Dispatch(now);

        var waitInFlood = _flood.IsFlooded ? Math.Max(WaitInFlood, 2 * _slots.UsualLatency) : double.PositiveInfinity;
        var (slotsOnLoan, tryBorrow) = _slots.FindLoan(LimitAt(now), now);
        List<(AppCall Call, bool IsInLongLine)> waiting = [];
        _queue.ListTo(waiting, sparesUnderserved: Waiting <= MaxWaiting);
        foreach (var (call, isInLongLine) in waiting)
        {
            if (DropIfUseless(call, now))
            {
                continue;
            }

            var isExcess = Waiting > MaxWaiting || now - call.Since > waitInFlood;
            if (isInLongLine && isExcess)
            {
                Drop(call, Admission.Refused);
            }
            else if (_slots.LongPolls.TryPass(call, now))
            {
                Admit(call, CallStage.Passing, now);
            }
            else if (_slots.Taken < LimitAt(now) + slotsOnLoan && tryBorrow(call))
            {
                Admit(call, CallStage.Counted, now);
            }
        }
    }

    private static void Drop(AppCall call, Admission why)
    {
        call.Line!.Remove(call, isLost: true);
        call.Stage = CallStage.Ended;
        call.OnDecided!(why);
    }

    private bool DropIfUseless(AppCall call, double now)
    {
        if (call.HasClientLeft?.Invoke() == true)
        {
            Cancel(call);
        }
        else if (now - call.Since >= Math.Min(call.Timeout, LongestWait))
        {
            Drop(call, Admission.Refused);
        }

        return call.Stage == CallStage.Ended;
    }

    private bool HasFreeSlot(double now)
    {
        _slots.FreeAbandoned(now);
        return _slots.Taken < LimitAt(now);
    }

    private void Dispatch(double now)
    {
        while (Waiting > 0 && HasFreeSlot(now))
        {
            var call = _queue.Next();
            if (!DropIfUseless(call, now))
            {
                Admit(call, CallStage.Counted, now);
            }
        }

        if (Waiting > 0)
        {
            _automatic?.HoldBack(now);
        }
    }

    private void Admit(AppCall call, CallStage stage, double now)
    {
        // The slot is charged first, so that the line outlives its last waiting call.
        var line = call.Line!;
        line.Charge(stage == CallStage.Counted ? 1 : 0);
        line.Remove(call, isLost: false);
        Start(call, stage, now);
        call.OnDecided!(Admission.Admitted);
    }

    private void Start(AppCall call, CallStage stage, double now)
    {
        _slots.Start(call, stage, now);
        call.Observer = stage == CallStage.Counted ? _automatic : null;
        call.Observer?.BeginCall(_slots.Taken + _slots.Overdue, now);
    }
}
