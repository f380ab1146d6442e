using System.Collections;
using System.ComponentModel;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>
/// Event loops that start when they are first read. The first one starts at once, and stands in for any that cannot, as when the process
/// has run out of descriptors or threads. Thread-safe.
/// </summary>
internal sealed class LazyLoops : IReadOnlyList<EventLoop>
{
    private readonly Lock _lock = new();
    private readonly EventLoop?[] _loops;
    private readonly EventLoop _first;
    private readonly Func<int, EventLoop> _start;
    private readonly ILogger _log;
    private volatile bool _hasFailed;
    private bool _isStopped;

    public LazyLoops(int count, Func<int, EventLoop> start, ILogger log)
    {
        (_loops, _start, _log) = (new EventLoop?[count], start, log);
        _loops[0] = _first = start(0);
    }

    public int Count => _loops.Length;

    public IEnumerable<EventLoop> Started => _loops.OfType<EventLoop>();

    public EventLoop this[int index] => _loops[index] ?? Start(index) ?? _first;

    public void StartAll()
    {
        for (var index = 1; index < Count; index++)
        {
            Start(index);
        }
    }

    /// <summary>After a failure no loop starts until this is called, so that not every request pays for an attempt.</summary>
    public void RetryStarting() => _hasFailed = false;

    /// <summary><see cref="Started"/> is final afterwards.</summary>
    public void StopStarting()
    {
        lock (_lock)
        {
            _isStopped = true;
        }
    }

    public IEnumerator<EventLoop> GetEnumerator() => Enumerable.Range(0, Count).Select(index => this[index]).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private EventLoop? Start(int index)
    {
        lock (_lock)
        {
            if (_loops[index] is not null || _isStopped || _hasFailed)
            {
                return _loops[index];
            }

            try
            {
                Volatile.Write(ref _loops[index], _start(index));
            }
            catch (Exception e) when (e is Win32Exception or OutOfMemoryException)
            {
                _hasFailed = true;
                _log.LogWarning("Event loop {Index} cannot start, so the first one serves its connections: {Reason}", index, e.Message);
            }

            return _loops[index];
        }
    }
}
