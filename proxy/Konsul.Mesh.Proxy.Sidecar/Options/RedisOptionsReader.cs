using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Sidecar.Options;

/// <summary>The options that begin with <c>--redis</c>.</summary>
internal static class RedisOptionsReader
{
    private const int ServerPort = 6379;
    private const int SentinelPort = 26379;
    private static readonly TimeSpan ShortestTimeout = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan LongestTimeout = TimeSpan.FromSeconds(10);

    public static OptionSpec[] Options =>
    [
        OptionSpec.List("redis", "Redis addresses or redis:// and rediss:// URLs for global rate limits and sessions; "
            + "without Redis, the proxies divide each limit") with
        {
            Placeholder = "HOST:PORT,…",
            Check = RedisAddress.Check,
        },
        OptionSpec.Text("redis-from-env", "Read --redis from this environment variable, such as REDIS_URL") with { Placeholder = "NAME" },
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
        OptionSpec.Text("redis-sentinel-master", "Treat --redis as Sentinels and use the primary that they monitor under this name") with
        {
            Placeholder = "NAME",
        },
        OptionSpec.Text("redis-sentinel-user", "ACL user on the Sentinels; default: the default user") with { Placeholder = "NAME" },
        OptionSpec.Secret("redis-sentinel-password", "Password of the Sentinels"),
    ];

    /// <returns>Null without --redis.</returns>
    /// <exception cref="StartupException">Usage (64).</exception>
    public static RedisOptions? Read(OptionValues values)
    {
        var addresses = Addresses(values).Select(RedisAddress.Parse).ToList();
        if (addresses.Count == 0)
        {
            RefuseAny(values, "redis");
            return null;
        }

        var master = values.Text("redis-sentinel-master");
        if (master.Length == 0)
        {
            RefuseAny(values, "redis-sentinel-master", "redis-sentinel-");
        }

        var tls = Merge(values, "redis-tls", values.Flag("redis-tls"), addresses.Select(a => a.Tls).OfType<bool>());
        if (values.IsSet("redis-ca-cert") && !tls)
        {
            throw values.Invalid("redis-ca-cert", $"requires {values.Spelling["redis-tls"]} or a rediss:// URL");
        }

        var timeout = values.Duration("redis-timeout");
        if (timeout < ShortestTimeout || timeout > LongestTimeout)
        {
            throw values.Invalid("redis-timeout", "must be between 1ms and 10s");
        }

        var port = master.Length > 0 ? SentinelPort : ServerPort;
        return new RedisOptions
        {
            Addresses = [.. addresses.Select(a => new HostPort(a.Host, a.Port ?? port).ToString()).Distinct()],
            Tls = tls,
            CaFile = values.Text("redis-ca-cert"),
            User = Merge(values, "redis-user", values.Text("redis-user"), addresses.Select(a => a.User).OfType<string>()),
            Password = Merge(values, "redis-password", values.Text("redis-password"), addresses.Select(a => a.Password).OfType<string>()),
            Prefix = values.Text("redis-prefix"),
            Database = Merge(values, "redis-db", values.Integer("redis-db"), addresses.Select(a => a.Database).OfType<int>()),
            Timeout = timeout,
            SentinelMaster = master,
            SentinelUser = values.Text("redis-sentinel-user"),
            SentinelPassword = values.Text("redis-sentinel-password"),
            Spelling = values.Spelling,
        };
    }

    /// <summary>REDIS_URL is read only on request, because in a shared environment it names the app's own Redis.</summary>
    private static IReadOnlyList<string> Addresses(OptionValues values)
    {
        if (values.TextOrNull("redis-from-env") is not { } name)
            return values.List("redis");
        if (values.IsSet("redis"))
            throw SidecarOptions.Usage("option --redis-from-env cannot be combined with --redis");
        if (!name.All(c => char.IsAsciiLetterOrDigit(c) || c == '_'))
            throw SidecarOptions.Usage("option --redis-from-env must be the name of a variable, not its value");

        var entries = values.Variable(name)?.Split(',', StringSplitOptions.TrimEntries)
            ?? throw SidecarOptions.Usage($"environment variable {name}, which --redis-from-env names, is not set");
        return entries.Select(RedisAddress.Check).FirstOrDefault(error => error is not null) is { } reason
            ? throw SidecarOptions.Usage($"environment variable {name} {reason}")
            : entries;
    }

    /// <summary>Refuses the options that start with the prefix, because the one that they depend on is missing.</summary>
    private static void RefuseAny(OptionValues values, string required, string prefix = "redis-")
    {
        var others = Options.Select(o => o.Name).Where(name => name != required && name.StartsWith(prefix, StringComparison.Ordinal));
        if (others.FirstOrDefault(values.IsSet) is { } stray)
        {
            throw values.Invalid(stray, $"requires {values.Spelling[required]}");
        }
    }

    /// <summary>A setting may come from its option or from URLs, provided that they all agree.</summary>
    private static T Merge<T>(OptionValues values, string option, T own, IEnumerable<T> fromUrls) => fromUrls.Distinct().ToList() switch
    {
        [] => own,
        [var one] when !values.IsSet(option) || own is "" || EqualityComparer<T>.Default.Equals(one, own) => one,
        [_] => throw values.Invalid(option, $"conflicts with the URL in {values.Spelling["redis"]}"),
        _ => throw SidecarOptions.Usage(
            $"the URLs in {values.Spelling["redis"]} imply different values for {values.Spelling[option]}"),
    };
}
