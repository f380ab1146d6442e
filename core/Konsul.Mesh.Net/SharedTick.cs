namespace Konsul.Mesh.Net;

/// <summary>
/// One tick a second for all periodic work of a process. A timer of the runtime wakes about five threads each time it fires, whereas a
/// tick wakes one for all its timers.
/// </summary>
public static class SharedTick
{
    private static readonly TickTime Time = new(TimeSpan.FromSeconds(1));

    /// <summary>
    /// The same clock, for polls and sweeps. A wait of whole seconds ends on a tick, and so up to a second early, which does not suit a
    /// timeout or a backoff. Any other wait is exact. A periodic callback never overlaps itself.
    /// </summary>
    /// <returns>A simulated clock as it is.</returns>
    public static TimeProvider OnSharedTick(this TimeProvider time) => ReferenceEquals(time, TimeProvider.System) ? Time : time;
}
