namespace Konsul.Mesh.Wire.Streaming;

public static class Pause
{
    /// <summary>Waits for a signal, and sets it after the timeout. <c>Task.WaitAsync</c> would capture a stack trace each time.</summary>
    public static async Task UntilAsync(TaskCompletionSource signal, TimeSpan timeout, TimeProvider time, CancellationToken cancellation)
    {
        using var timer = time.CreateTimer(
            static s => ((TaskCompletionSource)s!).TrySetResult(), signal, timeout, Timeout.InfiniteTimeSpan);
        await signal.Task.WaitAsync(cancellation);
        cancellation.ThrowIfCancellationRequested();
    }
}
