using System.Diagnostics.CodeAnalysis;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Http.Http1;

/// <summary>
/// A LIFO stack of idle connections, so that surplus ones expire. One timer removes expired and closed connections, and stops once it finds
/// none left.
/// </summary>
internal sealed class IdleConnections : IDisposable
{
    /// <summary>The most connections that one search passes over for established clients.</summary>
    private const int MaxSpared = 64;

    private static readonly TimeSpan SparedFor = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan SweepPeriod = TimeSpan.FromSeconds(1);
    private readonly Lock _lock = new();
    private readonly List<Http1Connection> _stack = [];
    private readonly int _max;
    private readonly TimeSpan _timeout;
    private readonly TimeProvider _time;
    private readonly ITimer _sweep;
    private bool _isSweeping;
    private bool _disposed;

    public IdleConnections(int max, TimeSpan timeout, TimeProvider time)
    {
        _max = max;
        _timeout = timeout;
        _time = time;
        _sweep = time.OnSharedTick()
            .CreateTimer(static s => ((IdleConnections)s!).Sweep(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public bool IsDisposed => _disposed;

    /// <param name="longest">Connections that were idle for longer are left where they are.</param>
    /// <param name="home">Takes only this event loop's connections; null for any.</param>
    /// <param name="connection">The most recently used match.</param>
    /// <param name="sparesEstablished">Leaves the connections that established clients have just used.</param>
    public bool TryTake(
        TimeSpan longest, EventLoop? home, [NotNullWhen(true)] out Http1Connection? connection, bool sparesEstablished = false)
    {
        while (TryPop(longest < _timeout ? longest : _timeout, home, sparesEstablished ? MaxSpared : 0, out connection))
        {
            if (!connection.IsStale)
            {
                connection.IsReused = true;
                return true;
            }

            connection.Close();
        }

        return false;
    }

    public void Put(Http1Connection connection)
    {
        connection.IdleSince = _time.GetTimestamp();
        if (!connection.TryArm())
        {
            connection.Close();
            return;
        }

        lock (_lock)
        {
            if (!_disposed && _stack.Count < _max)
            {
                _stack.Add(connection);
                SetSweeping(true);
                return;
            }
        }

        connection.Close();
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _disposed = true;
        }

        _sweep.Dispose();
        Clear();
    }

    /// <summary>Closes all that are idle now.</summary>
    public void Clear()
    {
        Http1Connection[] all;
        lock (_lock)
        {
            all = [.. _stack];
            _stack.Clear();
        }

        foreach (var connection in all)
        {
            connection.Close();
        }
    }

    private bool TryPop(TimeSpan longest, EventLoop? home, int toSpare, [NotNullWhen(true)] out Http1Connection? connection)
    {
        lock (_lock)
        {
            var last = _stack.Count - 1;
            for (; last >= 0; last--)
            {
                var isOnAnotherLoop = home is not null && _stack[last].Home is { } other && other != home;
                var isSpared = !isOnAnotherLoop && toSpare > 0 && IsAwaitedBack(_stack[last]);
                if (!isOnAnotherLoop && !isSpared)
                {
                    break;
                }

                toSpare -= isSpared ? 1 : 0;
            }

            if (last < 0 || _time.GetElapsedTime(_stack[last].IdleSince) >= longest)
            {
                connection = null;
                return false;
            }

            connection = _stack[last];
            _stack.RemoveAt(last);
            return true;
        }
    }

    private void SetSweeping(bool isSweeping)
    {
        if (_isSweeping != isSweeping && !_disposed)
        {
            _isSweeping = isSweeping;
            var period = isSweeping ? SweepPeriod : Timeout.InfiniteTimeSpan;
            _sweep.Change(period, period);
        }
    }

    private bool IsAwaitedBack(Http1Connection connection) =>
        connection.HasEstablishedClient && _time.GetElapsedTime(connection.IdleSince) < SparedFor;

    private bool IsOver(Http1Connection connection) => connection.IsStale || _time.GetElapsedTime(connection.IdleSince) >= _timeout;

    /// <summary>Closes expired and stale connections.</summary>
    public void Sweep()
    {
        List<Http1Connection>? over = null;
        lock (_lock)
        {
            if (_stack.Exists(IsOver))
            {
                over = _stack.FindAll(IsOver);
                _stack.RemoveAll(over.ToHashSet().Contains);
            }

            SetSweeping(_stack.Count > 0);
        }

        over?.ForEach(c => c.Close());
    }
}
