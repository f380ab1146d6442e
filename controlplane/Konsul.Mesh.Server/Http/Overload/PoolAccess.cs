namespace Konsul.Mesh.Server.Http.Overload;

/// <summary>How work items are queued behind all others in the thread pool. Tests supply their own.</summary>
/// <param name="ScheduleProbe">For <see cref="PoolDelay"/>.</param>
/// <param name="ScheduleTurn">For <see cref="TurnQueue"/>.</param>
internal sealed record PoolAccess(Action<Action> ScheduleProbe, Action<Action> ScheduleTurn)
{
    public static PoolAccess Shared { get; } = new(Schedule, Schedule);

    private static void Schedule(Action work) => ThreadPool.UnsafeQueueUserWorkItem(static work => work(), work, preferLocal: false);
}
