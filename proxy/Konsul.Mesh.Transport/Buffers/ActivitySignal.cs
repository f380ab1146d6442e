using System.Runtime.CompilerServices;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>Says that memory may be growing. Any thread sets it, at the cost of one read if it is set already. One thread waits.</summary>
internal sealed class ActivitySignal
{
    private readonly object _lock = new();
    private volatile bool _isSet;
    private volatile bool _watchesCollector;

    public void Set()
    {
        if (!_isSet)
        {
            Wake();
        }
    }

    /// <returns>Whether it was set.</returns>
    public bool Reset()
    {
        lock (_lock)
        {
            var wasSet = _isSet;
            _isSet = false;
            return wasSet;
        }
    }

    /// <summary>The next garbage collection sets it too, because a new configuration takes memory without any traffic.</summary>
    /// <returns>False if the time ran out.</returns>
    public bool Wait(TimeSpan timeout)
    {
        if (!_watchesCollector)
        {
            WatchCollector();
        }

        lock (_lock)
        {
            return _isSet || Monitor.Wait(_lock, timeout);
        }
    }

    private void Wake()
    {
        lock (_lock)
        {
            _isSet = true;
            Monitor.Pulse(_lock);
        }
    }

    /// <summary>Not inlined, so that no frame of the waiting thread refers to the object.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void WatchCollector()
    {
        _watchesCollector = true;
        _ = new Garbage(this);
    }

    private sealed class Garbage(ActivitySignal signal)
    {
        ~Garbage()
        {
            signal._watchesCollector = false;
            signal.Set();
        }
    }
}
