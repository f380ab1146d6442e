namespace Konsul.Mesh.Raft.Host.Peers.Network;

/// <summary>
/// Runs a stream of Raft messages outside the thread pool, from its handshake on. In the pool a heartbeat would queue behind every
/// client's request, and a busy leader would be deposed. A socket that such a thread reads blocks it, so the asynchronous layers above
/// complete without the pool.
/// </summary>
internal static class DedicatedThread
{
    [ThreadStatic]
    private static bool _isCurrent;

    /// <summary>Whether the caller runs on such a thread, and so may block.</summary>
    public static bool IsCurrent => _isCurrent;

    /// <param name="work">Must not throw.</param>
    public static void Start(string name, Action work)
    {
        new Thread(Run) { IsBackground = true, Name = name }.Start();

        void Run()
        {
            _isCurrent = true;
            work();
        }
    }

    /// <summary>Runs the work on a new thread. Code that awaits the task continues in the thread pool.</summary>
    public static Task<T> RunAsync<T>(string name, Func<T> work) =>
        RunAsync(name, work, TaskCreationOptions.RunContinuationsAsynchronously);

    /// <inheritdoc cref="RunAsync{T}(string, Func{T})"/>
    public static Task RunAsync(string name, Action work) =>
        RunAsync(name, () =>
        {
            work();
            return true;
        });

    /// <summary>Runs the work on a new thread. Code that awaits the task continues on that thread, and so needs no pool.</summary>
    public static Task<T> RunAndContinueAsync<T>(string name, Func<T> work) => RunAsync(name, work, TaskCreationOptions.None);

    public static T Wait<T>(ValueTask<T> operation) => Wait(operation.AsTask());

    public static T Wait<T>(Task<T> operation) => operation.GetAwaiter().GetResult();

    public static void Wait(Task operation) => operation.GetAwaiter().GetResult();

    private static Task<T> RunAsync<T>(string name, Func<T> work, TaskCreationOptions options)
    {
        var done = new TaskCompletionSource<T>(options);
        Start(name, () =>
        {
            try
            {
                done.SetResult(work());
            }
            catch (Exception e)
            {
                done.SetException(e);
            }
        });
        return done.Task;
    }
}
