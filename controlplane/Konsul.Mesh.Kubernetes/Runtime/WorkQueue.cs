using System.Threading.Channels;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>Keys to reconcile. A key is queued once, handled by one worker at a time, and retried with backoff.</summary>
/// <param name="name">Names the work in the log.</param>
internal sealed class WorkQueue<TKey>(string name, TimeProvider time, ILogger log)
    where TKey : notnull
{
    private readonly Channel<TKey> _ready = Channel.CreateUnbounded<TKey>();
    private readonly Lock _lock = new();
    private readonly HashSet<TKey> _dirty = [];
    private readonly HashSet<TKey> _active = [];
    private readonly Dictionary<TKey, int> _failures = [];
    private readonly Condition _failing = new(log, "background-job", Condition.RemoveCause);

    public void Add(TKey key)
    {
        lock (_lock)
        {
            if (_dirty.Add(key) && !_active.Contains(key))
                _ready.Writer.TryWrite(key);
        }
    }

    /// <summary>Adds the key after a delay, or at once if that is canceled.</summary>
    public async Task AddAfterAsync(TKey key, TimeSpan delay, CancellationToken cancellationToken)
    {
        await Task.Delay(delay, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Add(key);
    }

    /// <summary>Handles keys until canceled, then returns.</summary>
    public Task RunAsync(Func<TKey, CancellationToken, Task> handler, int workers, CancellationToken cancellationToken) =>
        Task.WhenAll(Enumerable.Range(0, workers).Select(_ => WorkAsync(handler, cancellationToken)));

    public Task RunAsync(Func<TKey, CancellationToken, Task> handler, CancellationToken cancellationToken) =>
        RunAsync(handler, 1, cancellationToken);

    private async Task WorkAsync(Func<TKey, CancellationToken, Task> handler, CancellationToken cancellationToken)
    {
        try
        {
            while (true)
                await HandleAsync(await _ready.Reader.ReadAsync(cancellationToken), handler, cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
        }
    }

    private async Task HandleAsync(TKey key, Func<TKey, CancellationToken, Task> handler, CancellationToken cancellationToken)
    {
        int failures;
        lock (_lock)
        {
            _dirty.Remove(key);
            _active.Add(key);
            _failures.Remove(key, out failures);
        }

        try
        {
            await handler(key, cancellationToken);
            failures = 0;
        }
        catch (Exception e)
        {
            _failing.Fail($"{name} fails for {key}: {e.Message}");
            if (++failures % 30 == 3 && !cancellationToken.IsCancellationRequested)
                log.LogWarning("{Work} failed for {Key}, retrying: {Reason}", name, key, e.Message);
        }

        lock (_lock)
        {
            _active.Remove(key);
            if (failures > 0)
                _failures[key] = failures;
            if (_failures.Count == 0 && _active.Count == 0)
                _failing.Clear();
            if (_dirty.Contains(key))
                _ready.Writer.TryWrite(key);
            else if (failures > 0)
                _ = AddAfterAsync(key, Backoff.After(failures), cancellationToken);
        }
    }
}
