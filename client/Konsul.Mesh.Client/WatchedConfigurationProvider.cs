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
    private Task? _watching;

    public override void Load()
    {
        if (_watching is not null)
            return;
        var stop = _stop.Token;
        try
        {
            Data = Task.Run(() => FirstAsync(stop)).GetAwaiter().GetResult();
        }
        catch (KonsulException e) when (optional && e.IsTransient)
        {
            api.Log.LogWarning("Starting without {Subject}: {Reason}", subject, e.Message);
        }

        _watching = Task.Run(() => WatchAsync(stop));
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

    private void Publish(Dictionary<string, string?> data)
    {
        if (data.Count == Data.Count && data.All(pair => Data.TryGetValue(pair.Key, out var value) && value == pair.Value))
            return;
        Data = data;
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
