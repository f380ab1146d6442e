using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Dns.Configuration;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Server.Configuration;

internal static class DnsSettings
{
    private const int Port = 8600;
    private const int RecursorPort = 53;

    public static OptionSpec[] Options { get; } =
    [
        OptionSpec.Listen("dns-addr", "DNS listen address, UDP and TCP (default 127.0.0.1:8600, with ACLs 0.0.0.0:8600)"),
        OptionSpec.Choice("dns-enabled", "Enable the DNS server", "true", "true", "false"),
        OptionSpec.List("dns-domain", "DNS domains to serve; PTR records point into the first", "konsul,consul"),
        OptionSpec.Secret("dns-token", "ACL token for DNS queries (default: the permissions of a request without a token)"),
        OptionSpec.Duration("dns-node-ttl", "TTL of node lookups", "0s"),
        OptionSpec.List("dns-service-ttl",
            "TTL of service lookups: NAME=TTL, PREFIX*=TTL or *=TTL (0s if none matches)") with { Check = TtlRefusal },
        OptionSpec.Flag("dns-only-passing", "Also exclude instances whose checks are in the warning state"),
        OptionSpec.Flag("dns-enable-truncate", "Set the TC bit on truncated UDP responses"),
        OptionSpec.Choice("dns-node-meta-txt", "Include node metadata as TXT records in node lookups", "true", "true", "false"),
        OptionSpec.Integer("dns-udp-answer-limit", "Maximum records in a service response over UDP without EDNS (capped at 8)", 3, 1),
        OptionSpec.Integer("dns-a-record-limit", "Maximum A and AAAA records in a response; 0: no limit", 0),
        OptionSpec.Integer("dns-udp-max-size",
            "Maximum UDP response size in bytes, regardless of the client's EDNS buffer size", 4096, 512, 65_000),
        OptionSpec.List("dns-recursors",
            "Upstream DNS servers for names outside --dns-domain: IP or IP:PORT") with { Check = RecursorRefusal },
        OptionSpec.Duration("dns-recursor-timeout", "Timeout for a query to one recursor", "2s"),
        OptionSpec.Choice("dns-recursor-strategy", "Order in which recursors are queried", "sequential", "sequential", "random"),
        OptionSpec.Integer("dns-recursor-cache", "Maximum number of cached recursor responses", 10_000, 1, 1_000_000),
        OptionSpec.Duration("dns-soa-refresh", "SOA refresh interval", "1h"),
        OptionSpec.Duration("dns-soa-retry", "SOA retry interval", "10m"),
        OptionSpec.Duration("dns-soa-expire", "SOA expire time", "24h"),
        OptionSpec.Duration("dns-soa-min-ttl", "SOA minimum TTL, used for negative caching", "0s"),
        OptionSpec.Integer("dns-max-connections", "Maximum concurrent DNS TCP connections", 1024, 1),
        OptionSpec.Integer("dns-responses-per-second", "Maximum UDP responses per second per source address; 0: no limit", 0),
    ];

    /// <summary>Null: DNS is off.</summary>
    /// <exception cref="StartupException">Usage (64): conflicting options.</exception>
    public static DnsOptions? From(OptionValues values, string defaultHost, string datacenter, string node)
    {
        if (!Yes(values, "dns-enabled"))
            return null;
        var given = values.HostPortOrNull("dns-addr");
        var listen = (given ?? new HostPort(defaultHost, Port)).ToEndPoint();
        var recursors = values.List("dns-recursors").Select(r => Recursor(r)!).ToImmutableArray();
        if (recursors.FirstOrDefault(r => IsSelf(r, listen)) is { } self)
            throw Usage($"--dns-recursors must not include this server's own address: {self}");
        var zones = values.List("dns-domain").Select(z => z.TrimEnd('.').ToLowerInvariant()).Distinct(StringComparer.Ordinal).ToImmutableArray();
        if (zones.IsEmpty || zones.FirstOrDefault(z => !DnsOptions.IsZone(z)) is not null)
            throw Usage($"--dns-domain must be a list of valid domain names, not \"{values.Text("dns-domain")}\"");
        return new DnsOptions
        {
            Listen = listen,
            AllowPortFallback = given is null && values.Flag("dev"),
            Datacenter = datacenter,
            NodeName = node,
            Zones = zones,
            NodeTtl = values.Duration("dns-node-ttl"),
            ServiceTtl = Ttls(values.List("dns-service-ttl")),
            OnlyPassing = values.Flag("dns-only-passing"),
            EnableTruncate = values.Flag("dns-enable-truncate"),
            NodeMetaTxt = Yes(values, "dns-node-meta-txt"),
            UdpAnswerLimit = values.Integer("dns-udp-answer-limit"),
            ARecordLimit = values.Integer("dns-a-record-limit"),
            MaxUdpSize = values.Integer("dns-udp-max-size"),
            Soa = new SoaOptions
            {
                Refresh = values.Duration("dns-soa-refresh"),
                Retry = values.Duration("dns-soa-retry"),
                Expire = values.Duration("dns-soa-expire"),
                MinTtl = values.Duration("dns-soa-min-ttl"),
            },
            Recursors = recursors,
            RandomRecursor = values.Text("dns-recursor-strategy") == "random",
            RecursorTimeout = values.Duration("dns-recursor-timeout") is { TotalMilliseconds: >= 1 } timeout
                ? timeout
                : throw Usage("--dns-recursor-timeout must be at least 1ms"),
            RecursorCacheEntries = values.Integer("dns-recursor-cache"),
            MaxTcpConnections = values.Integer("dns-max-connections"),
            ResponsesPerSecond = values.Integer("dns-responses-per-second"),
        };
    }

    private static bool Yes(OptionValues values, string name) => values.Text(name) == "true";

    private static bool IsSelf(IPEndPoint recursor, IPEndPoint listen) =>
        recursor.Port == listen.Port && listen.Port != 0
        && (recursor.Address.Equals(listen.Address) || (IPAddress.IsLoopback(recursor.Address) && DualStack.IsWildcard(listen.Address)));

    /// <summary>The last value for a service wins.</summary>
    private static ImmutableDictionary<string, TimeSpan> Ttls(IEnumerable<string> texts)
    {
        var ttls = ImmutableDictionary.CreateBuilder<string, TimeSpan>(StringComparer.OrdinalIgnoreCase);
        foreach (var text in texts)
        {
            var equals = text.LastIndexOf('=');
            ttls[text[..equals]] = GoDuration.Parse(text[(equals + 1)..]);
        }

        return ttls.ToImmutable();
    }

    private static string? TtlRefusal(string text) =>
        text.LastIndexOf('=') is > 0 and var at && GoDuration.TryParse(text[(at + 1)..], out _) ? null : $"must be NAME=TTL such as api=5s, not \"{text}\"";

    private static IPEndPoint? Recursor(string text) =>
        !text.StartsWith('[') && IPAddress.TryParse(text, out var address) && (address.ToString() == text || text.Contains(':', StringComparison.Ordinal))
            ? new IPEndPoint(address, RecursorPort)
            : HostPort.TryParse(text, out var both) && both.Port > 0 && IPAddress.TryParse(both.Host, out address) ? new IPEndPoint(address, both.Port) : null;

    private static string? RecursorRefusal(string text) => Recursor(text) is null ? $"must be an IP address with or without a port, not \"{text}\"" : null;

    private static StartupException Usage(string sentence) => new(ExitCode.Usage, sentence);
}
