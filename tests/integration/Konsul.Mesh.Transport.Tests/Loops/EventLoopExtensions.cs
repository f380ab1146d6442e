using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Tests.Loops;

internal static class EventLoopExtensions
{
    public static Task RunAsync(this EventLoop loop, Action action) => loop.RunAsync(() =>
    {
        action();
        return true;
    });

    /// <summary>Completes when the loop has run it, never on the loop.</summary>
    public static Task<T> RunAsync<T>(this EventLoop loop, Func<T> function)
    {
        var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Schedule(
            _ =>
            {
                try
                {
                    done.SetResult(function());
                }
                catch (Exception e)
                {
                    done.SetException(e);
                }
            },
            null);
        return done.Task.WaitAsync(TimeSpan.FromSeconds(30));
    }
}
