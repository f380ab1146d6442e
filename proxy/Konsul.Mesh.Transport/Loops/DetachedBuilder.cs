using System.Runtime.CompilerServices;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>For the compiler: runs a <see cref="Detached"/> method.</summary>
public struct DetachedBuilder
{
    private AsyncState<bool>? _state;

    public readonly Detached Task => default;

    public static DetachedBuilder Create() => default;

    public readonly void SetResult() => _state?.GetResult();

    /// <summary>Reports it as an unobserved task exception.</summary>
    public readonly void SetException(Exception exception) => _ = System.Threading.Tasks.Task.FromException(exception);

    public readonly void Start<TMachine>(ref TMachine machine) where TMachine : IAsyncStateMachine => machine.MoveNext();

    public readonly void SetStateMachine(IAsyncStateMachine machine) => throw new NotSupportedException();

    public void AwaitOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : INotifyCompletion where TMachine : IAsyncStateMachine =>
        awaiter.OnCompleted(AsyncState<bool>.Suspend(ref _state, ref machine));

    public void AwaitUnsafeOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : ICriticalNotifyCompletion where TMachine : IAsyncStateMachine =>
        awaiter.UnsafeOnCompleted(AsyncState<bool>.Suspend(ref _state, ref machine));
}
