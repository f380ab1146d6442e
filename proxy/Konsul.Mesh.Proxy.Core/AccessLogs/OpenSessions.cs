using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.AccessLogs;

/// <summary>The TCP connections that are being relayed. Reports and scrapes read them here, so that bytes pass without a lock.</summary>
internal sealed class OpenSessions(TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly HashSet<TcpSession> _open = [];

    public void Add(TcpSession session)
    {
        lock (_lock)
        {
            _open.Add(session);
        }
    }

    /// <summary>Afterwards no other thread reports the session.</summary>
    public void Remove(TcpSession session)
    {
        lock (_lock)
        {
            _open.Remove(session);
        }
    }

    /// <inheritdoc cref="TcpSession.ReportProgress"/>
    public void ReportProgress(bool endsInterval)
    {
        lock (_lock)
        {
            var now = time.GetTimestamp();
            foreach (var session in _open)
            {
                session.ReportProgress(now, endsInterval);
            }
        }
    }

    public List<(TcpRecorder Connection, TimeSpan Wait)> FindWaiting()
    {
        List<(TcpRecorder, TimeSpan)> waiting = [];
        lock (_lock)
        {
            var now = time.GetTimestamp();
            foreach (var session in _open)
            {
                if (session.WaitAt(now) is { } wait)
                {
                    waiting.Add((session.Metrics, wait));
                }
            }
        }

        return waiting;
    }
}
