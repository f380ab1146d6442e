namespace Konsul.Mesh.Transport.Loops;

/// <summary>
/// What a thread of the pool does for one input, such as a read from a link or a write of the app in this process. It stands in for the
/// turn of an event loop: work that would be queued to the pool runs on this thread at the end instead, which saves waking another.
/// </summary>
/// <remarks>
/// A turn can take two kinds of work. Flushes belong to the engine and never block, so all of them run when it ends. A continuation of the
/// app may block, so a turn takes at most one, and hands it to the code that began the turn. That code runs it once nothing else depends
/// on its thread. Turns nest, and only the outermost one counts.
/// </remarks>
public sealed class PoolTurn
{
    [ThreadStatic]
    private static PoolTurn? _ofThread;

    private readonly Queue<IThreadPoolWorkItem> _flushes = new();
    private IThreadPoolWorkItem? _appWork;
    private bool _takesAppWork;
    private int _depth;

    /// <summary><see cref="End"/> must follow on the same thread.</summary>
    /// <param name="takesAppWork">Whether the caller will run a continuation of the app.</param>
    public static PoolTurn Begin(bool takesAppWork)
    {
        var turn = _ofThread ??= new PoolTurn();
        if (turn._depth++ == 0)
        {
            turn._takesAppWork = takesAppWork;
        }

        return turn;
    }

    /// <summary>Runs a flush at the end of this thread's turn, or on the thread pool if there is none.</summary>
    public static void Flush(IThreadPoolWorkItem flush)
    {
        if (_ofThread is { _depth: > 0 } turn)
        {
            turn._flushes.Enqueue(flush);
        }
        else
        {
            ThreadPool.UnsafeQueueUserWorkItem(flush, preferLocal: false);
        }
    }

    /// <returns>False if the caller must queue the work itself.</returns>
    public static bool TryTakeAppWork(IThreadPoolWorkItem work)
    {
        if (_ofThread is not { _depth: > 0, _takesAppWork: true, _appWork: null } turn)
        {
            return false;
        }

        turn._appWork = work;
        return true;
    }

    /// <summary>Runs the flushes, including those that they cause.</summary>
    /// <returns>The continuation of the app that the caller must run or queue; null for none.</returns>
    public IThreadPoolWorkItem? End()
    {
        try
        {
            while (_depth == 1 && _flushes.TryDequeue(out var flush))
            {
                flush.Execute();
            }
        }
        finally
        {
            _depth--;
        }

        return _depth == 0 ? Interlocked.Exchange(ref _appWork, null) : null;
    }
}
