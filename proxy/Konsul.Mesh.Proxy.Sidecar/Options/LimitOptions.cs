using System.Globalization;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Sidecar.Options;

/// <summary>The options for the proxy's limits and timeouts.</summary>
internal static class LimitOptions
{
    private const string RequestIdleTimeout = "request-idle-timeout";
    private static readonly ProxyEngineOptions Defaults = new();

    private static readonly (OptionSpec Option, Func<ProxyEngineOptions, OptionValues, string, ProxyEngineOptions> Apply)[] All =
    [
        Count("max-connections", "Maximum open connections per listener; further connections are closed",
            Defaults.MaxConnectionsPerListener, (o, n) => o with { MaxConnectionsPerListener = n }),
        Count("max-memory-mib", "Private memory, in MiB, above which new connections are closed; default: unlimited",
            null, (o, n) => o with { MaxMemoryBytes = (long)n << 20 }),
        Count("max-handshakes", "Maximum TLS handshakes that are computed at once; further ones are queued",
            Defaults.MaxConcurrentHandshakes, (o, n) => o with { MaxConcurrentHandshakes = n }),
        Count("max-handshake-rate", "Maximum TLS handshakes per second; further handshakes are queued; default: 500 per core",
            null, (o, n) => o with { MaxHandshakesPerSecond = n }),
        Count("max-streams", "Maximum concurrent streams per HTTP/2 or kmux connection",
            Defaults.MaxStreamsPerConnection, (o, n) => o with { MaxStreamsPerConnection = n }),
        Count("max-head-bytes", "Maximum size of request or response headers, in bytes",
            Defaults.MaxRequestHeadBytes, (o, n) => o with { MaxRequestHeadBytes = n, MaxResponseHeadBytes = n }),
        Count("max-headers", "Maximum number of request headers",
            Defaults.MaxRequestHeaderCount, (o, n) => o with { MaxRequestHeaderCount = n }),
        Count("max-request-line", "Maximum size of an HTTP/1.1 request line, in bytes",
            Defaults.MaxRequestLineBytes, (o, n) => o with { MaxRequestLineBytes = n }),
        Count("retry-buffer-bytes", "Bytes of a request body buffered for retries; a request that sends more is not retried",
            Defaults.RetryBufferBytes, (o, n) => o with { RetryBufferBytes = n }),
        Count("max-canceled-requests",
            "Burst of canceled requests after which an HTTP/2 client is asked to reconnect, or new kmux streams wait for a round trip",
            Defaults.MaxCanceledRequests, (o, n) => o with { MaxCanceledRequests = n }),
        Count("max-early-resets",
            "Ingress: burst of unanswered HTTP/2 streams that a client may reset within two seconds of opening (rapid reset); "
                + "default: twice --max-streams",
            null, (o, n) => o with { MaxEarlyResets = n }),
        Count("max-useless-frames",
            "Ingress: burst of HTTP/2 control frames and empty frames that a client may send, net of response frames",
            Defaults.MaxUselessFrames, (o, n) => o with { MaxUselessFrames = n }),
        Count("max-app-connections",
            "Requests that the app works on at once, as with the service's ConcurrencyLimit; the lower one holds; default: unlimited",
            null, (o, n) => o with { ConcurrencyLimit = n }),
        (OptionSpec.Integer(
            "event-loops", "Number of event loop threads; 0 uses the .NET thread pool; default: one per core", null, 0, 1024),
            (options, values, option) => values.IntegerOrNull(option) is { } number ? options with { EventLoops = number } : options),
        Time("handshake-timeout", "Timeout for inbound TLS handshakes",
            Defaults.HandshakeTimeout, (o, t) => o with { HandshakeTimeout = t }),
        Time("head-timeout", "Timeout for receiving request headers",
            Defaults.RequestHeadTimeout, (o, t) => o with { RequestHeadTimeout = t }),
        Time(RequestIdleTimeout,
            "Idle timeout of a request whose route sets none; applies to WebSocket, gRPC and event streams only if set explicitly",
            Defaults.RequestIdleTimeout, (o, t) => o with { RequestIdleTimeout = t }),
        Time("client-idle-timeout", "Idle timeout of client HTTP connections",
            Defaults.ClientKeepAlive, (o, t) => o with { ClientKeepAlive = t }),
        Time("app-idle-timeout", "Idle timeout of connections to the app; set it below the app's keep-alive timeout",
            Defaults.LocalIdleTimeout, (o, t) => o with { LocalIdleTimeout = t }),
        Time("peer-idle-timeout", "Idle timeout of connections to peers",
            Defaults.PeerIdleTimeout, (o, t) => o with { PeerIdleTimeout = t }),
        Time("detection-timeout", "Protocol detection timeout, after which a connection without a declared protocol is treated as TCP",
            Defaults.DetectionTimeout, (o, t) => o with { DetectionTimeout = t }),
    ];

    public static OptionSpec[] Options => [.. All.Select(b => b.Option)];

    public static ProxyEngineOptions Read(OptionValues values)
    {
        // Not a copy of the defaults, which would share their buffer budget.
        var read = All.Aggregate(new ProxyEngineOptions(), (options, bound) => bound.Apply(options, values, bound.Option.Name));
        return values.IsSet(RequestIdleTimeout) ? read with { StreamIdleTimeout = read.RequestIdleTimeout } : read;
    }

    private static (OptionSpec, Func<ProxyEngineOptions, OptionValues, string, ProxyEngineOptions>) Count(
        string name, string help, int? defaultValue, Func<ProxyEngineOptions, int, ProxyEngineOptions> set) => (
            OptionSpec.Integer(name, help, defaultValue, 1),
            (options, values, option) => values.IntegerOrNull(option) is { } number ? set(options, number) : options);

    private static (OptionSpec, Func<ProxyEngineOptions, OptionValues, string, ProxyEngineOptions>) Time(
        string name, string help, TimeSpan defaultValue, Func<ProxyEngineOptions, TimeSpan, ProxyEngineOptions> set) => (
            OptionSpec.Duration(name, help, DurationText.Format(defaultValue)) with
            {
                Check = text => GoDuration.TryParse(text, out var time) && time > TimeSpan.Zero && time <= TimeSpan.FromDays(1)
                    ? null
                    : string.Create(CultureInfo.InvariantCulture, $"must be greater than 0s and at most 24h, not \"{text}\""),
            },
            (options, values, option) => set(options, values.Duration(option)));
}
