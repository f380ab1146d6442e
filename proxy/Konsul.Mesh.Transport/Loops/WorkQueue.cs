namespace Konsul.Mesh.Transport.Loops;

/// <summary>Work of any thread for one loop, which takes all there is at once.</summary>
internal sealed class WorkQueue
{
    private readonly Lock _lock = new();
    private List<IThreadPoolWorkItem> _waiting = [];
    private List<IThreadPoolWorkItem> _taken = [];
    private volatile int _count;
    private bool _isClosed;

    public bool IsEmpty => _count == 0;

    /// <returns>False when nobody takes it any more.</returns>
    public bool TryAdd(IThreadPoolWorkItem work)
    {
        lock (_lock)
        {
            if (_isClosed)
            {
                return false;
            }

            _waiting.AddUnchecked(work);
            _count = _waiting.Count;
            return true;
        }
    }

    /// <summary>Good until the next call.</summary>
    public List<IThreadPoolWorkItem> Take()
    {
        _taken.Clear();
        if (_count > 0)
        {
            lock (_lock)
            {
                (_waiting, _taken) = (_taken, _waiting);
                _count = 0;
            }
        }

        return _taken;
    }

    /// <summary>What is left.</summary>
    public List<IThreadPoolWorkItem> Close()
    {
        lock (_lock)
        {
            (_isClosed, _count) = (true, 0);
            return _waiting;
        }
    }
}
