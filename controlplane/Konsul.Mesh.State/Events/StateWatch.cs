namespace Konsul.Mesh.State.Events;

/// <summary>
/// A one-shot watch. To miss no change, arm it, read the view, then wait if the result is unchanged. Dispose it afterward and arm another
/// for the next change. A waiter needs no thread or timer.
/// </summary>
public sealed class StateWatch : IDisposable
{
    private readonly TaskCompletionSource _fired = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly WatchRegistry _registry;

    internal StateWatch(WatchRegistry registry, Topic[] topics) => (_registry, Topics) = (registry, topics);

    public bool HasFired => _fired.Task.IsCompleted;

    internal Topic[] Topics { get; }

    /// <summary>Completes when it has fired.</summary>
    public Task Fired => _fired.Task;

    public Task WaitAsync(CancellationToken cancellationToken) => _fired.Task.WaitAsync(cancellationToken);

    /// <returns>False when <paramref name="timeout"/> passed first.</returns>
    public async Task<bool> WaitAsync(TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
    {
        try
        {
            await _fired.Task.WaitAsync(timeout, time, cancellationToken);
            return true;
        }
        catch (TimeoutException)
        {
            return HasFired;
        }
    }

    public void Dispose() => _registry.Remove(this);

    /// <summary>Fires the watch manually, so that the waiter re-reads the state.</summary>
    /// <returns>False when it had fired before.</returns>
    public bool Fire() => _fired.TrySetResult();
}
