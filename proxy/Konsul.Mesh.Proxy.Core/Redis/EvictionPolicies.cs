using StackExchange.Redis;

namespace Konsul.Mesh.Proxy.Core.Redis;

/// <summary>Asks the primaries whether they may evict keys. It uses INFO, because managed services and our own ACL deny CONFIG.</summary>
internal static class EvictionPolicies
{
    /// <returns>The maxmemory-policy of a server that may evict; null if none does. Every policy but one covers keys that expire.</returns>
    public static async Task<string?> FindAsync(ConnectionMultiplexer connection)
    {
        var primaries = connection.GetServers().Where(server => server is { IsConnected: true, IsReplica: false });
        var policies = await Task.WhenAll(primaries.Select(PolicyOfAsync));
        return policies.FirstOrDefault(policy => policy is not null);
    }

    private static async Task<string?> PolicyOfAsync(IServer server)
    {
        var memory = (await server.InfoAsync("memory")).SelectMany(section => section).ToLookup(field => field.Key, field => field.Value);
        var isLimited = memory["maxmemory"].Any(bytes => bytes != "0");
        return isLimited ? memory["maxmemory_policy"].FirstOrDefault(policy => policy != "noeviction") : null;
    }
}
