using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>An awaitable that continues on a fresh stack: on the current loop, or else on the thread pool.</summary>
public readonly struct LoopYield : INotifyCompletion
{
    private readonly PipeScheduler _scheduler = EventLoop.Current ?? PipeScheduler.ThreadPool;

    public LoopYield()
    {
    }

    /// <summary>True only for the default value.</summary>
    public bool IsCompleted => _scheduler is null;

    public LoopYield GetAwaiter() => this;

    public void OnCompleted(Action continuation) => _scheduler.Schedule(static c => ((Action)c!)(), continuation);

    public void GetResult()
    {
        // Cannot fail: work posted to a stopped loop runs on the thread pool.
    }
}
