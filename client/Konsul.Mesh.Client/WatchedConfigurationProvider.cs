using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Client;

/// <summary>Settings that a watch reloads. The last ones stay while it fails.</summary>
/// <param name="api">Supplies the clock and the log.</param>
/// <param name="subject">What is watched, for the log.</param>
/// <param name="optional">Whether the application may start while Konsul is unreachable.</param>
internal abstract class WatchedConfigurationProvider(HttpApi api, string subject, bool optional) : ConfigurationProvider, IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _lock = new();
    private Task? _watching;

    /// <summary>The settings as Konsul last gave them, without the values that the app has set.</summary>
    private Dictionary<string, string?> _received = [];

    public override void Load()
    {
        if (_watching is not null)
            return;
        var stop = _stop.Token;
        try
        {
            TryApply(Task.Run(() => FirstAsync(stop)).GetAwaiter().GetResult());
        }
        catch (KonsulException e) when (optional && e.IsTransient)
        {
            api.Log.LogWarning("Starting without {Subject}: {Reason}", subject, e.Message);
        }

        _watching = Task.Run(() => WatchAsync(stop));
    }

    public override void Set(string key, string? value)
    {
        lock (_lock)
            base.Set(key, value);
    }

    public void Dispose()
    {
        if (!_stop.IsCancellationRequested)
            _stop.Cancel();
        _stop.Dispose();
    }

    /// <summary>Reads the settings for the start of the application.</summary>
    protected abstract Task<Dictionary<string, string?>> FirstAsync(CancellationToken stop);

    /// <summary>Waits for a change. The settings may repeat.</summary>
    protected abstract Task<Dictionary<string, string?>> NextAsync(CancellationToken stop);

    private async Task WatchAsync(CancellationToken stop)
    {
        var backoff = new Backoff(api.Time, api.Log, $"Watching {subject}");
        try
        {
            while (true)
            {
                try
                {
                    Publish(await NextAsync(stop).ConfigureAwait(false));
                    backoff.Reset();
                }
                catch (KonsulException e)
                {
                    await backoff.PauseAsync(e, stop).ConfigureAwait(false);
                }
            }
        }
        catch (Exception e)
        {
            if (e is not (OperationCanceledException or ObjectDisposedException))
                api.Log.LogError(e, "The watch of {Subject} has ended", subject);
        }
    }

    /// <summary>Applies only what has changed in Konsul, so that a value that the app has set stays until its own key changes.</summary>
    /// <returns>False if nothing has changed.</returns>
    private bool TryApply(Dictionary<string, string?> received)
    {
        var removed = _received.Keys.Where(key => !received.ContainsKey(key)).ToList();
        var changed = received.Where(pair => !_received.TryGetValue(pair.Key, out var before) || before != pair.Value).ToList();
        if (removed.Count == 0 && changed.Count == 0)
            return false;

        lock (_lock)
        {
            var data = new Dictionary<string, string?>(Data, StringComparer.OrdinalIgnoreCase);
            removed.ForEach(key => data.Remove(key));
            changed.ForEach(pair => data[pair.Key] = pair.Value);
            (Data, _received) = (data, received);
        }

        return true;
    }

    private void Publish(Dictionary<string, string?> received)
    {
        if (!TryApply(received))
            return;

        try
        {
            OnReload();
        }
        catch (AggregateException e)
        {
            // For example a value that options cannot bind. The watch must go on to deliver the correction.
            api.Log.LogError(e, "A listener rejected {Subject}", subject);
        }
    }
}
