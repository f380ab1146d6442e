namespace Konsul.Mesh.Http.Http1;

/// <summary>Aborts connections whose response does not start in time. One periodic check replaces a timer per request.</summary>
internal sealed class ResponseTimeoutMonitor : IDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);
    private readonly Lock _lock = new();
    private readonly List<Http1Connection> _known = [];
    private readonly TimeSpan _limit;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;

    public ResponseTimeoutMonitor(TimeSpan limit, TimeProvider time)
    {
        (_limit, _time) = (limit, time);
        _timer = time.CreateTimer(static w => ((ResponseTimeoutMonitor)w!).Check(), this, Period, Period);
    }

    /// <summary>A request begins on it. <see cref="Http1Connection.WaitingSince"/> is 0 again when it has ended.</summary>
    public void Begin(Http1Connection connection)
    {
        connection.WaitingSince = Math.Max(1, _time.GetTimestamp());
        if (!connection.IsWatched)
        {
            connection.IsWatched = true;
            lock (_lock)
            {
                _known.Add(connection);
            }
        }
    }

    public void Dispose() => _timer.Dispose();

    private void Check()
    {
        lock (_lock)
        {
            _known.RemoveAll(static c => c.IsClosed);
            foreach (var connection in _known)
            {
                if (connection.WaitingSince is var since and not 0 && _time.GetElapsedTime(since) >= _limit)
                {
                    connection.TimeOut();
                }
            }
        }
    }
}
