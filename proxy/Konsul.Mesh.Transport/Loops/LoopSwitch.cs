using System.Runtime.CompilerServices;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>Who awaits it goes on upon the loop.</summary>
/// <param name="loop">Null: wherever it is.</param>
public readonly struct LoopSwitch(EventLoop? loop) : INotifyCompletion
{
    public bool IsCompleted => loop is null || loop.IsCurrent;

    public LoopSwitch GetAwaiter() => this;

    public void OnCompleted(Action continuation) => loop!.Schedule(static c => ((Action)c!)(), continuation);

    public void GetResult()
    {
        // It cannot fail: what a loop that has ended is given runs on the thread pool.
    }
}
