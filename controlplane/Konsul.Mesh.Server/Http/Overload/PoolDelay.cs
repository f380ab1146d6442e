namespace Konsul.Mesh.Server.Http.Overload;

/// <summary>Tells a standing queue in the thread pool from a burst, by the time that a probe spends in it. Thread-safe.</summary>
/// <remarks>
/// As in CoDel (RFC 8289), the queue stands once the least delay of a period exceeds a limit. A slow probe is followed by another at once,
/// and the first quick one ends the period. It takes two slow probes, because a pause of the whole process delays one. Only the arrival of
/// work starts a probe, so an idle server does not wake for it.
/// </remarks>
/// <param name="schedule">Queues a work item behind all others.</param>
internal sealed class PoolDelay(Action<Action> schedule, TimeProvider time)
{
    public static readonly TimeSpan Limit = TimeSpan.FromMilliseconds(100);
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(1);
    public static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();
    private bool _isProbing;
    private long _periodStart;
    private long? _probeQueuedAt;
    private int _slowProbes;

    /// <summary>Call it for each piece of new work.</summary>
    public bool IsStanding()
    {
        var now = time.GetTimestamp();
        lock (_lock)
        {
            var sinceProbe = _probeQueuedAt is { } queuedAt ? time.GetElapsedTime(queuedAt, now) : TimeSpan.MaxValue;
            if (_isProbing)
            {
                var slowProbes = _slowProbes + (sinceProbe > Limit ? 1 : 0);
                return slowProbes >= 2 && time.GetElapsedTime(_periodStart, now) >= Period;
            }

            if (sinceProbe < ProbeInterval)
                return false;
            _isProbing = true;
            _periodStart = now;
            _probeQueuedAt = now;
            _slowProbes = 0;
        }

        schedule(OnProbe);
        return false;
    }

    private void OnProbe()
    {
        var now = time.GetTimestamp();
        lock (_lock)
        {
            _isProbing = time.GetElapsedTime(_probeQueuedAt!.Value, now) > Limit;
            if (!_isProbing)
                return;
            _slowProbes++;
            _probeQueuedAt = now;
        }

        schedule(OnProbe);
    }
}
