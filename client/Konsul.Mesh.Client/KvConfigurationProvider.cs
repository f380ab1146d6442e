using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Client;

/// <summary>The keys below a prefix as configuration, reloaded by a watch.</summary>
internal sealed class KvConfigurationProvider(HttpApi api, ApiRequest request, string prefix, bool optional)
    : ConfigurationProvider, IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly BlockingQuery _changes = new(api, request);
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
            api.Log.LogWarning("Starting without the configuration below {Prefix}: {Reason}", prefix, e.Message);
        }

        _watching = Task.Run(() => WatchAsync(stop));
    }

    public void Dispose()
    {
        if (!_stop.IsCancellationRequested)
            _stop.Cancel();
        _stop.Dispose();
    }

    private async Task<Dictionary<string, string?>> FirstAsync(CancellationToken stop)
    {
        var data = await NextAsync(stop).ConfigureAwait(false);

        // An anonymous caller is not told that ACLs emptied a list, but is refused a single key.
        if (data.Count == 0 && !api.HasToken)
            await api.GetAsync(ApiRequest.ForKey(prefix), stop).ConfigureAwait(false);
        return data;
    }

    private async Task<Dictionary<string, string?>> NextAsync(CancellationToken stop)
    {
        var data = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach (var entry in KvEntry.ListOf(await _changes.NextAsync(stop).ConfigureAwait(false)))
        {
            if (entry.Key.StartsWith(prefix, StringComparison.Ordinal) && !entry.Key.EndsWith('/'))
                data[entry.Key[prefix.Length..].Replace('/', ':')] = entry.Text;
        }

        return data;
    }

    private async Task WatchAsync(CancellationToken stop)
    {
        var backoff = new Backoff(api.Time, api.Log, $"Watching the keys below {prefix}");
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
                api.Log.LogError(e, "The watch of the keys below {Prefix} has ended", prefix);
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
            api.Log.LogError(e, "A listener rejected the configuration below {Prefix}", prefix);
        }
    }
}
