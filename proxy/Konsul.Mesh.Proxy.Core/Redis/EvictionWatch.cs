using StackExchange.Redis;

namespace Konsul.Mesh.Proxy.Core.Redis;

/// <summary>Asks the primaries whether they may evict keys. It uses INFO, because managed services and our own ACL deny CONFIG.</summary>
internal sealed class EvictionWatch(Func<ConnectionMultiplexer?> connection, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    private volatile string? _policy;

    /// <summary>The maxmemory-policy of a server that may evict; null if none does. Every policy but one covers keys that expire.</summary>
    public string? Policy => _policy;

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                var primaries = connection()?.GetServers().Where(server => server is { IsConnected: true, IsReplica: false }) ?? [];
                var policies = await Task.WhenAll(primaries.Select(PolicyOfAsync));
                _policy = policies.FirstOrDefault(policy => policy is not null);
            }
            catch (Exception e) when (RedisNode.IsFailure(e) || e is ObjectDisposedException)
            {
                // The circuit breakers report an outage. The last result stays.
            }

            await Task.Delay(Interval, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static async Task<string?> PolicyOfAsync(IServer server)
    {
        var memory = (await server.InfoAsync("memory")).SelectMany(section => section).ToLookup(field => field.Key, field => field.Value);
        var isLimited = memory["maxmemory"].Any(bytes => bytes != "0");
        return isLimited ? memory["maxmemory_policy"].FirstOrDefault(policy => policy != "noeviction") : null;
    }
}
