using System.Collections.Concurrent;

namespace Konsul.Mesh.Server.Tests.Http.Overload;

/// <summary>A thread pool whose work items wait until the test runs them.</summary>
internal sealed class ManualPool
{
    private readonly ConcurrentQueue<Action> _queue = new();

    public int Count => _queue.Count;

    public void Schedule(Action work) => _queue.Enqueue(work);

    /// <summary>Runs the items that are queued now, without the test's synchronization context, as a pool thread has none.</summary>
    public void RunRound()
    {
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        for (var left = _queue.Count; left > 0 && _queue.TryDequeue(out var work); left--)
            work();
        SynchronizationContext.SetSynchronizationContext(context);
    }
}
