using Konsul.Mesh.Model;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;

namespace Konsul.Mesh.Proxy.Core.Redis;

/// <summary>The proxy's current <see cref="RedisClient"/>. A client that works is replaced only by another that works.</summary>
internal sealed class RedisLink : IAsyncDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private readonly CancellationTokenSource _stop = new();
    private readonly Func<RedisOptions, RedisClient> _connect;
    private readonly TimeProvider _time;
    private readonly IDisposable _up;
    private readonly IDisposable _connections;
    private volatile RedisOptions _wanted;
    private volatile RedisClient _client;
    private volatile RedisClient? _pending;
    private volatile RedisProbe _required = (_, _) => Task.CompletedTask;
    private Task _switching = Task.CompletedTask;

    public RedisLink(RedisOptions options, TimeProvider time, IRandom random, RedisMetrics metrics, ILogger log)
    {
        _connect = wanted => new RedisClient(wanted, time, random, metrics, log, (database, key) => _required(database, key));
        (_wanted, _time, _client) = (options, time, _connect(options));
        _up = metrics.ObserveUp(() => IsUp);
        _connections = metrics.ObserveConnections(() => _client.Connections);
        Started = _client.WaitForStartAsync();
    }

    /// <inheritdoc cref="RedisClient.WaitForStartAsync"/>
    public Task Started { get; }

    public bool IsUp => _client.IsUp;

    public TimeSpan LastLatency => _client.LastLatency;

    public string Addresses => _client.Addresses;

    public string Error => _client.Error;

    /// <inheritdoc cref="RedisClient.EvictionPolicy"/>
    public string? EvictionPolicy => _client.EvictionPolicy;

    /// <summary>Why changed options are not in use yet; otherwise empty.</summary>
    public string PendingError => _pending?.Error ?? "";

    /// <inheritdoc cref="RedisClient.ExecuteAsync"/>
    public ValueTask<(bool Succeeded, T? Result)> ExecuteAsync<T>(string kind, string name, Func<IDatabase, RedisKey, Task<T>> command) =>
        _client.ExecuteAsync(kind, name, command);

    /// <inheritdoc cref="RedisClient.DeleteAsync"/>
    public Task DeleteAsync(string kind, string beginning, IEnumerable<string> known, CancellationToken cancellation) =>
        _client.DeleteAsync(kind, beginning, known, cancellation);

    /// <inheritdoc cref="RedisClient.ScanAsync"/>
    public Task ScanAsync(string kind, string beginning, Func<RedisKey, Task> visit, CancellationToken cancellation) =>
        _client.ScanAsync(kind, beginning, visit, cancellation);

    /// <summary>From now on Redis counts as available only if it also runs these commands.</summary>
    public void Require(RedisProbe probe)
    {
        _required = probe;
        _ = _client.VerifyAsync();
    }

    /// <summary>Switches in the background if the options differ. Calls must not overlap.</summary>
    public void Reconfigure(RedisOptions options)
    {
        if (options.Addresses.SequenceEqual(_wanted.Addresses) && options with { Addresses = _wanted.Addresses } == _wanted)
            return;
        _wanted = options;
        _switching = SwitchAsync(_switching, options);
    }

    public async ValueTask DisposeAsync()
    {
        _up.Dispose();
        _connections.Dispose();
        await _stop.CancelAsync();
        await _switching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _client.DisposeAsync();
    }

    private async Task SwitchAsync(Task previous, RedisOptions options)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var spare = _pending = _connect(options);
        try
        {
            var replacesWorkingClient = IsUp;
            do
            {
                await Task.Delay(PollInterval, _time, _stop.Token);
                if (!ReferenceEquals(options, _wanted))
                    return;
            }
            while (replacesWorkingClient && !spare.IsUp);

            (_client, spare, _pending) = (spare, _client, null);

            // Commands in flight finish on the previous client.
            await Task.Delay(spare.Timeout + PollInterval, _time, _stop.Token);
        }
        finally
        {
            _pending = null;
            await spare.DisposeAsync();
        }
    }
}
