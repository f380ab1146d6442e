using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Options;

/// <summary>The options that begin with <c>--redis</c>.</summary>
internal static class RedisOptionsReader
{
    private static readonly string[] Others = ["redis-tls", "redis-ca-cert", "redis-user", "redis-password", "redis-prefix", "redis-db", "redis-timeout"];
    private static readonly TimeSpan ShortestTimeout = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan LongestTimeout = TimeSpan.FromSeconds(10);

    public static OptionSpec[] Options =>
    [
        OptionSpec.List("redis", "Redis addresses for global rate limits and sessions; without Redis, limits apply per proxy") with
        {
            Placeholder = "HOST:PORT,…",
            Check = text => HostPort.TryParse(text, out var address) && address is { Host.Length: > 0, Port: > 0 } ? null : "must be HOST:PORT",
        },
        OptionSpec.Flag("redis-tls", "Connect to Redis over TLS"),
        OptionSpec.Text("redis-ca-cert", "CA certificates that verify Redis; default: the system trust store") with
        {
            Placeholder = "FILE",
        },
        OptionSpec.Text("redis-user", "Redis ACL user; default: the default user") with { Placeholder = "NAME" },
        OptionSpec.Secret("redis-password", "Redis password"),
        OptionSpec.Text("redis-prefix", "Prefix of Redis keys", "konsul:") with { Placeholder = "TEXT" },
        OptionSpec.Integer("redis-db", "Redis database number; must be 0 for Redis Cluster", 0, 0, ushort.MaxValue),
        OptionSpec.Duration("redis-timeout", "Redis command timeout", "50ms"),
    ];

    /// <returns>Null without --redis.</returns>
    /// <exception cref="StartupException">Usage (64).</exception>
    public static RedisOptions? Read(OptionValues values)
    {
        var addresses = values.List("redis");
        if (addresses.Count == 0)
        {
            return Others.FirstOrDefault(values.IsSet) is { } stray
                ? throw SidecarOptions.Usage($"option --{stray} requires --redis")
                : null;
        }

        if (values.IsSet("redis-ca-cert") && !values.Flag("redis-tls"))
        {
            throw SidecarOptions.Usage("option --redis-ca-cert requires --redis-tls");
        }

        var timeout = values.Duration("redis-timeout");
        if (timeout < ShortestTimeout || timeout > LongestTimeout)
        {
            throw SidecarOptions.Usage("option --redis-timeout must be between 1ms and 10s");
        }

        return new RedisOptions
        {
            Addresses = [.. addresses],
            Tls = values.Flag("redis-tls"),
            CaFile = values.Text("redis-ca-cert"),
            User = values.Text("redis-user"),
            Password = values.Text("redis-password"),
            Prefix = values.Text("redis-prefix"),
            Database = values.Integer("redis-db"),
            Timeout = timeout,
        };
    }
}
