namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>
/// Lets the first calls to a cluster without endpoints wait for one, because an instance is ready a moment before its callers hear of it.
/// Once such a wait has been in vain, calls fail at once until the servers report a change or the calls pause. Thread-safe.
/// </summary>
internal sealed class EndpointWait(TimeProvider time)
{
    /// <summary>How often a waiting call looks again.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(10);

    private static readonly TimeSpan Limit = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private long? _began;
    private long _lastCall;

    public void OnChanged()
    {
        lock (_lock)
        {
            _began = null;
        }
    }

    /// <param name="callStarted">A timestamp. No call waits for longer than the limit, however often the cluster changes.</param>
    public bool Allows(long callStarted)
    {
        var now = time.GetTimestamp();
        lock (_lock)
        {
            if (_began is null || time.GetElapsedTime(_lastCall, now) > Pause)
            {
                _began = now;
            }

            _lastCall = now;
            return time.GetElapsedTime(Math.Min(_began.Value, callStarted), now) < Limit;
        }
    }
}
