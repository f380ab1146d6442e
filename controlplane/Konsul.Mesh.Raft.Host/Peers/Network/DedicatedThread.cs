namespace Konsul.Mesh.Raft.Host.Peers.Network;

/// <summary>
/// Runs a stream of Raft messages outside the thread pool. In the pool a heartbeat would queue behind every client's request, and a busy
/// leader would be deposed. A socket that such a thread reads blocks it, so the asynchronous layers above complete without the pool.
/// </summary>
internal static class DedicatedThread
{
    [ThreadStatic]
    private static bool _isCurrent;

    /// <summary>Whether the caller runs on such a thread, and so may block.</summary>
    public static bool IsCurrent => _isCurrent;

    public static Task<T> RunAsync<T>(string name, Func<T> work)
    {
        var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        new Thread(Run) { IsBackground = true, Name = name }.Start();
        return done.Task;

        void Run()
        {
            _isCurrent = true;
            try
            {
                done.SetResult(work());
            }
            catch (Exception e)
            {
                done.SetException(e);
            }
        }
    }

    public static T Wait<T>(ValueTask<T> operation) => operation.AsTask().GetAwaiter().GetResult();

    public static void Wait(Task operation) => operation.GetAwaiter().GetResult();
}
