using System.Runtime.CompilerServices;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>
/// The return type of async methods that wait in every request. It allocates nothing once warm, carries no execution context, and
/// continues inline. It must be awaited exactly once.
/// </summary>
[AsyncMethodBuilder(typeof(PooledTaskBuilder<>))]
public readonly struct PooledTask<T>(T result) : INotifyCompletion
{
    /// <summary>Null if the method succeeded without waiting.</summary>
    internal AsyncState<T>? State { get; init; }

    public bool IsCompleted => State is null || State.IsCompleted;

    public PooledTask<T> GetAwaiter() => this;

    public void OnCompleted(Action continuation) => State!.OnCompleted(continuation);

    public T GetResult() => State is null ? result : State.GetResult();
}
