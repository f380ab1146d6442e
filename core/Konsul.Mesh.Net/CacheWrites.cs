namespace Konsul.Mesh.Net;

/// <summary>
/// Writes the versions of one cache file on another thread, so that a frozen disk cannot hold up the update that is being cached. The
/// caller waits for a disk that works. While a write hangs, callers no longer wait, and only the newest version is kept. Thread-safe.
/// </summary>
public sealed class CacheWrites
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    private readonly object _lock = new();
    private Action? _next;
    private bool _isWriting;

    /// <param name="write">Must handle its own errors.</param>
    public void Run(Action write)
    {
        lock (_lock)
        {
            _next = write;
            if (_isWriting)
            {
                return;
            }

            _isWriting = true;
            new Thread(WriteAll) { IsBackground = true, Name = "konsul-cache" }.UnsafeStart();
            Monitor.Wait(_lock, MaxWait);
        }
    }

    private void WriteAll()
    {
        while (TakeNext() is { } write)
        {
            write();
        }
    }

    private Action? TakeNext()
    {
        lock (_lock)
        {
            var next = _next;
            _next = null;
            if (next is null)
            {
                _isWriting = false;
                Monitor.PulseAll(_lock);
            }

            return next;
        }
    }
}
