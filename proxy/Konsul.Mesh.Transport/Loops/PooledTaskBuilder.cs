using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>For the compiler: runs a <see cref="PooledTask{T}"/> method.</summary>
public struct PooledTaskBuilder<T>
{
    private AsyncState<T>? _state;
    private T _result;

    public readonly PooledTask<T> Task => new(_result) { State = _state };

    [SuppressMessage("Design", "CA1000", Justification = "The compiler requires it.")]
    public static PooledTaskBuilder<T> Create() => default;

    public void SetResult(T result)
    {
        _result = result;
        _state?.Complete(result, error: null);
    }

    public void SetException(Exception exception) => (_state ??= new()).Complete(default!, exception);

    public readonly void Start<TMachine>(ref TMachine machine) where TMachine : IAsyncStateMachine => machine.MoveNext();

    public readonly void SetStateMachine(IAsyncStateMachine machine) => throw new NotSupportedException();

    public void AwaitOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : INotifyCompletion where TMachine : IAsyncStateMachine =>
        awaiter.OnCompleted(AsyncState<T>.Suspend(ref _state, ref machine));

    public void AwaitUnsafeOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : ICriticalNotifyCompletion where TMachine : IAsyncStateMachine =>
        awaiter.UnsafeOnCompleted(AsyncState<T>.Suspend(ref _state, ref machine));
}
