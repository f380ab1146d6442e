using System.Runtime.CompilerServices;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>
/// Awaits a read, and gives the current thread to other work once the wait is registered. The reader then continues on whichever thread
/// completes the read, so that work may block without delaying it.
/// </summary>
/// <param name="work">Null only awaits the read.</param>
internal readonly struct WaitThenRun(ValueTask<int> read, IThreadPoolWorkItem? work) : ICriticalNotifyCompletion
{
    private readonly ValueTaskAwaiter<int> _read = read.GetAwaiter();

    /// <summary>False while there is work, because only a suspension runs it. A finished read then continues on the thread pool.</summary>
    public bool IsCompleted => work is null && _read.IsCompleted;

    public WaitThenRun GetAwaiter() => this;

    public int GetResult() => _read.GetResult();

    public void OnCompleted(Action continuation) => throw new NotSupportedException("Only async methods await this.");

    public void UnsafeOnCompleted(Action continuation)
    {
        // This struct lives in the state machine, which another thread may resume and clear as soon as the wait is registered.
        var next = work;
        _read.UnsafeOnCompleted(continuation);
        next?.Execute();
    }
}
