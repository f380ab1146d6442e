using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Measures the current step of each running rollout on this server's monotonic clock. Thread-safe.</summary>
/// <remarks>
/// A rollout stores when its step began by the wall clock of one server, which may be wrong or may jump. So every server notes when it
/// first sees a step. The stored time only refines that: the step began no earlier than the last look that did not find it.
/// </remarks>
internal sealed class StepClock(TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<(string Id, int Step), Sighting> _steps = [];
    private long? _lastLook;

    /// <summary>Call it often, on followers too, so that a new leader has measured the steps itself.</summary>
    public void Look(IEnumerable<Rollout> rollouts)
    {
        var running = rollouts.Where(rollout => rollout.IsRunning).ToList();
        lock (_lock)
        {
            foreach (var ended in _steps.Keys.Except(running.Select(KeyOf)).ToList())
                _steps.Remove(ended);
            running.ForEach(rollout => SightingOf(rollout));
            _lastLook = time.GetTimestamp();
        }
    }

    /// <summary>For how long this server has known of the step.</summary>
    public TimeSpan AgeOf(Rollout rollout)
    {
        var sighting = SightingOf(rollout);
        return sighting.Age + time.GetElapsedTime(sighting.At);
    }

    /// <summary>Includes the time before that, as far as the wall clocks tell it: an outage, or the age of a snapshot.</summary>
    public TimeSpan StoredAgeOf(Rollout rollout)
    {
        var sighting = SightingOf(rollout);
        return sighting.StoredAge + time.GetElapsedTime(sighting.At);
    }

    private static (string Id, int Step) KeyOf(Rollout rollout) => (rollout.Id, rollout.Canary?.Step ?? 0);

    private Sighting SightingOf(Rollout rollout)
    {
        lock (_lock)
        {
            if (_steps.TryGetValue(KeyOf(rollout), out var known))
                return known;

            var storedAge = time.GetUtcNow() - rollout.StepStartedAt;
            var maxAge = _lastLook is { } look ? time.GetElapsedTime(look) : TimeSpan.MaxValue;
            var age = TimeSpan.FromTicks(Math.Clamp(storedAge.Ticks, 0, maxAge.Ticks));
            return _steps[KeyOf(rollout)] = new(time.GetTimestamp(), age, storedAge);
        }
    }

    /// <summary>The first time that a step was seen, and how old it was then.</summary>
    private sealed record Sighting(long At, TimeSpan Age, TimeSpan StoredAge);
}
