using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>
/// For the compiler: like <see cref="DetachedBuilder"/>, for a method that returns a <see cref="ValueTask{TResult}"/>. The task must be
/// awaited exactly once.
/// </summary>
public struct PooledTaskBuilder<T>
{
    /// <summary>Null until the method has to wait.</summary>
    private Box? _box;

    public ValueTask<T> Task { get; private set; }

    [SuppressMessage("Design", "CA1000", Justification = "The compiler requires it.")]
    public static PooledTaskBuilder<T> Create() => default;

    public readonly void Start<TState>(ref TState state) where TState : IAsyncStateMachine => state.MoveNext();

    public readonly void SetStateMachine(IAsyncStateMachine state) => throw new NotSupportedException();

    public void SetResult(T result)
    {
        if (_box is null)
        {
            Task = new ValueTask<T>(result);
        }
        else
        {
            _box.Source.SetResult(result);
        }
    }

    public void SetException(Exception exception)
    {
        if (_box is null)
        {
            Task = new ValueTask<T>(System.Threading.Tasks.Task.FromException<T>(exception));
        }
        else
        {
            _box.Source.SetException(exception);
        }
    }

    public void AwaitOnCompleted<TAwaiter, TState>(ref TAwaiter awaiter, ref TState state)
        where TAwaiter : INotifyCompletion where TState : IAsyncStateMachine => awaiter.OnCompleted(Suspend(ref state));

    public void AwaitUnsafeOnCompleted<TAwaiter, TState>(ref TAwaiter awaiter, ref TState state)
        where TAwaiter : ICriticalNotifyCompletion where TState : IAsyncStateMachine => awaiter.UnsafeOnCompleted(Suspend(ref state));

    private Action Suspend<TState>(ref TState state) where TState : IAsyncStateMachine
    {
        if (_box is null)
        {
            // In this order: the builder is a part of the state that is copied.
            var box = Box<TState>.Rent();
            _box = box;
            box.State = state;
            Task = new ValueTask<T>(box, box.Source.Version);
        }

        return _box.Resume;
    }

    private abstract class Box : IValueTaskSource<T>
    {
        public ManualResetValueTaskSourceCore<T> Source;

        protected Box() => Resume = MoveNext;

        public Action Resume { get; }

        public abstract T GetResult(short token);

        public ValueTaskSourceStatus GetStatus(short token) => Source.GetStatus(token);

        public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
            Source.OnCompleted(continuation, state, token, ValueTaskSourceOnCompletedFlags.None);

        protected abstract void MoveNext();
    }

    private sealed class Box<TState> : Box where TState : IAsyncStateMachine
    {
        private const int MaxPooled = 256;

        [ThreadStatic]
        private static Box<TState>? _top;

        private Box<TState>? _below;
        private int _height;

        public TState State = default!;

        public static Box<TState> Rent()
        {
            var box = _top ?? new Box<TState>();
            (_top, box._below) = (box._below, null);
            return box;
        }

        /// <summary>The box of a method that has failed is not reused.</summary>
        public override T GetResult(short token)
        {
            var result = Source.GetResult(token);
            Source.Reset();
            (State, _height) = (default!, (_top?._height ?? 0) + 1);
            if (_height <= MaxPooled)
            {
                (_below, _top) = (_top, this);
            }

            return result;
        }

        protected override void MoveNext()
        {
            LoopStallMonitor.AttributeTo(this);
            State.MoveNext();
        }
    }
}
