using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Konsul.Mesh.Transport.Interop;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>The outcome and the continuation of a suspended <see cref="PooledTask{T}"/> or <see cref="Detached"/> method.</summary>
internal class AsyncState<T>
{
    /// <summary>The continuation, or this object if the method completed first.</summary>
    private object? _next;
    private Exception? _error;
    private T _result = default!;

    public bool IsCompleted => Volatile.Read(ref _next) == this;

    /// <returns>The delegate that resumes the method.</returns>
    /// <param name="state">A field of <paramref name="machine"/>, so it is set before the machine is copied.</param>
    public static Action Suspend<TMachine>(ref AsyncState<T>? state, ref TMachine machine) where TMachine : IAsyncStateMachine
    {
        if (state is not Box<TMachine> box)
        {
            state = box = Box<TMachine>.Rent();
            box.Machine = machine;
        }

        return box.Resume;
    }

    public void Complete(T result, Exception? error)
    {
        (_result, _error) = (result, error);
        ((Action?)(Volatile.Read(ref _next) ?? Interlocked.CompareExchange(ref _next, this, null)))?.Invoke();
    }

    public void OnCompleted(Action continuation)
    {
        if (Interlocked.CompareExchange(ref _next, continuation, null) is not null)
        {
            continuation();
        }
    }

    /// <summary>Also returns the object to its pool, unless the method has failed.</summary>
    public virtual T GetResult()
    {
        if (_error is not null)
        {
            ExceptionDispatchInfo.Throw(_error);
        }

        (var result, _result, _next) = (_result, default!, null);
        return result;
    }

    /// <summary>
    /// <see cref="PoolingAsyncValueTaskMethodBuilder"/> keeps one box per thread and core, but a loop has hundreds of requests under way.
    /// </summary>
    private sealed class Box<TMachine> : AsyncState<T> where TMachine : IAsyncStateMachine
    {
        private const int MaxPooled = 1024;

        [ThreadStatic]
        private static Box<TMachine>? _top;

        private Box<TMachine>? _below;
        private int _height;

        public TMachine Machine = default!;

        private Box() => Resume = MoveNext;

        public Action Resume { get; }

        private static int Size => Unsafe.SizeOf<TMachine>() + 64;

        public static Box<TMachine> Rent()
        {
            var box = _top ?? new Box<TMachine>();
            CpuCache.Prefetch(box._below, Size);
            (_top, box._below) = (box._below, null);
            return box;
        }

        public override T GetResult()
        {
            var result = base.GetResult();
            Machine = default!;
            _height = (_top?._height ?? 0) + 1;
            if (_height <= MaxPooled)
            {
                (_below, _top) = (_top, this);
            }

            return result;
        }

        private void MoveNext()
        {
            CpuCache.Prefetch(this, Size);
            CpuCache.Prefetch(_next, 0);
            LoopStallMonitor.AttributeTo(this);
            Machine.MoveNext();
        }
    }
}
