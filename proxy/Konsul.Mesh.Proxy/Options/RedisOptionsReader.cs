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
