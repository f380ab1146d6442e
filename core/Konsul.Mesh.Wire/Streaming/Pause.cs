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

    /// <summary>The same for a signal that it leaves alone. After the timeout the caller continues on the timer's own thread.</summary>
    public static async Task UntilAsync(Task signal, TimeSpan timeout, TimeProvider time, CancellationToken cancellation)
    {
        var due = new TaskCompletionSource();
        using var timer = time.CreateTimer(static d => ((TaskCompletionSource)d!).TrySetResult(), due, timeout, Timeout.InfiniteTimeSpan);
        await Task.WhenAny(signal, due.Task).WaitAsync(cancellation);
        cancellation.ThrowIfCancellationRequested();
    }
}
