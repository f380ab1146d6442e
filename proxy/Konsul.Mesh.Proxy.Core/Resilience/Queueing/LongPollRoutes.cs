using System.Collections;

namespace Konsul.Mesh.Proxy.Core.Resilience.Queueing;

/// <summary>Learns which routes serve long polls, so that their next calls need no slot. Times are in seconds. Not thread-safe.</summary>
/// <remarks>
/// A route must have as many parked calls as the limit, which an app whose workers block cannot have while it answers others. It may then
/// have twice that number at the app. So the allowance keeps up with any number of real long polls, but a flood of slow work that was
/// mistaken for them stops growing as soon as the app is no longer prompt.
/// <para>
/// A path may contain an ID that does not look like one, and then no route repeats. So all of a caller's routes that have never been
/// prompt count as one.
/// </para>
/// </remarks>
internal sealed class LongPollRoutes
{
    private const int MaxRoutes = 256;
    private const double Memory = 600;
    private const int MaxPromptRoutes = 512;

    private readonly Dictionary<int, LongPollRoute> _routes = [];

    /// <summary>A Bloom filter of the routes that have been answered promptly. When it is full, it starts again.</summary>
    private readonly BitArray _prompt = new(32 * MaxPromptRoutes);
    private int _promptCount;

    public bool HasBeenPrompt(int route) => _prompt[BitOf(route)];

    public void NotePrompt(int route)
    {
        if (!HasBeenPrompt(route) && ++_promptCount > MaxPromptRoutes)
        {
            _prompt.SetAll(false);
            _promptCount = 1;
        }

        _prompt[BitOf(route)] = true;
    }

    public bool IsKnown(AppCall call, double now) => FindKnown(call, now) is not null;

    /// <returns>Whether the call may go to the app without a slot. It then counts against its route's allowance.</returns>
    public bool TryPass(AppCall call, double now)
    {
        if (FindKnown(call, now) is not { } route || route.Open >= route.Allowance)
        {
            return false;
        }

        call.PollRoute = route;
        route.Open++;
        return true;
    }

    /// <summary>Takes a call for a long poll.</summary>
    /// <param name="allowsAll">Whether its route may then have any number of calls at the app.</param>
    public void Park(AppCall call, double limit, bool allowsAll, double now)
    {
        if ((call.PollRoute ?? FindOrAdd(KeyOf(call), now)) is not { } route)
        {
            return;
        }

        route.Open += call.PollRoute is null ? 1 : 0;
        call.PollRoute = route;
        route.Parked++;
        route.LastParked = now;
        if (route.Parked >= limit)
        {
            route.Allowance = allowsAll ? int.MaxValue : Math.Max(route.Allowance, 2 * route.Parked);
        }
    }

    /// <summary>The call no longer counts for its route. Call it before the call's stage changes.</summary>
    public static void Leave(AppCall call)
    {
        if (call.PollRoute is { } route)
        {
            route.Open--;
            route.Parked -= call.Stage == CallStage.Parked ? 1 : 0;
            call.PollRoute = null;
        }
    }

    private static bool IsForgotten(LongPollRoute route, double now) => route.Open == 0 && now - route.LastParked > Memory;

    private int BitOf(int route) => (int)((uint)route % _prompt.Length);

    private int KeyOf(AppCall call) => HasBeenPrompt(call.Route) ? call.Route : call.Caller.GetHashCode(StringComparison.Ordinal);

    private LongPollRoute? FindKnown(AppCall call, double now) =>
        _routes.Count > 0 && call.MayBeLongPoll && _routes.TryGetValue(KeyOf(call), out var route)
        && route.Allowance > 0 && !IsForgotten(route, now)
            ? route
            : null;

    /// <returns>Null if there is no room for it.</returns>
    private LongPollRoute? FindOrAdd(int hash, double now)
    {
        if (_routes.TryGetValue(hash, out var known) && !IsForgotten(known, now))
        {
            return known;
        }

        foreach (var (other, route) in _routes)
        {
            if (IsForgotten(route, now) || route is { Open: 0, Allowance: 0 })
            {
                _routes.Remove(other);
            }
        }

        return _routes.Count < MaxRoutes ? _routes[hash] = new LongPollRoute() : null;
    }
}
