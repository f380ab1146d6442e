using System.Globalization;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Options;

/// <summary>The proxy's own bounds, as options: there is none that cannot be set.</summary>
internal static class LimitOptions
{
    private static readonly ProxyEngineOptions Defaults = new();

    private static readonly (OptionSpec Option, Func<ProxyEngineOptions, OptionValues, string, ProxyEngineOptions> Apply)[] All =
    [
        Count("max-connections", "Open connections of each listener; more are closed", Defaults.MaxConnectionsPerListener, (o, n) => o with { MaxConnectionsPerListener = n }),
        Count("max-memory-mib", "Private memory of the process above which new connections are closed. Default: no bound", null, (o, n) => o with { MaxMemoryBytes = (long)n << 20 }),
        Count("max-handshakes", "TLS handshakes at a time; others wait their turn", Defaults.MaxConcurrentHandshakes, (o, n) => o with { MaxConcurrentHandshakes = n }),
        Count("max-handshake-rate", "TLS handshakes that begin in a second; others wait their turn. Default: 500 for each core", null, (o, n) => o with { MaxHandshakesPerSecond = n }),
        Count("max-streams", "Requests at a time on one HTTP/2 connection", Defaults.MaxStreamsPerConnection, (o, n) => o with { MaxStreamsPerConnection = n }),
        Count("max-head-bytes", "All headers of a request, or of an answer", Defaults.MaxRequestHeadBytes, (o, n) => o with { MaxRequestHeadBytes = n, MaxResponseHeadBytes = n }),
        Count("max-headers", "Headers of a request", Defaults.MaxRequestHeaderCount, (o, n) => o with { MaxRequestHeaderCount = n }),
        Count("max-request-line", "Bytes of an HTTP/1.1 request line", Defaults.MaxRequestLineBytes, (o, n) => o with { MaxRequestLineBytes = n }),
        Count("max-held-body", "Bytes of a request's body kept to be sent to another instance", Defaults.RetryBufferBytes, (o, n) => o with { RetryBufferBytes = n }),
        Count("max-given-up", "Requests that a client may give up at once, beyond those answered", Defaults.MaxCanceledRequests, (o, n) => o with { MaxCanceledRequests = n }),
        Count("max-early-resets", "Requests that an HTTP/2 client from outside may take back within two seconds", Defaults.MaxEarlyResets, (o, n) => o with { MaxEarlyResets = n }),
        Count("max-useless-frames", "Frames without content that an HTTP/2 client from outside may send at once", Defaults.MaxUselessFrames, (o, n) => o with { MaxUselessFrames = n }),
        Count("max-app-connections", "HTTP/1.1 connections to the app in use; requests beyond wait. Default: no bound", null, (o, n) => o with { MaxLocalConnections = n }),
        (OptionSpec.Integer("event-loops", "Threads that may carry connections; 0: the runtime's pool does. Default: one for each core", null, 0, 1024),
            (options, values, option) => values.IntegerOrNull(option) is { } number ? options with { EventLoops = number } : options),
        Time("handshake-timeout", "For a peer's TLS handshake", Defaults.HandshakeTimeout, (o, t) => o with { HandshakeTimeout = t }),
        Time("head-timeout", "For a client to send the head of its request", Defaults.RequestHeadTimeout, (o, t) => o with { RequestHeadTimeout = t }),
        Time("request-idle-timeout", "Silence after which a request is given up, where no route says otherwise", Defaults.RequestIdleTimeout, (o, t) => o with { RequestIdleTimeout = t }),
        Time("client-idle-timeout", "Silence after which a client's HTTP connection is closed", Defaults.ClientKeepAlive, (o, t) => o with { ClientKeepAlive = t }),
        Time("app-idle-timeout", "How long an unused connection to the app is kept; less than the app keeps it", Defaults.LocalIdleTimeout, (o, t) => o with { LocalIdleTimeout = t }),
        Time("peer-idle-timeout", "How long an unused connection to a peer is kept", Defaults.PeerIdleTimeout, (o, t) => o with { PeerIdleTimeout = t }),
        Time("detection-timeout", "Silence after which a connection without a declared protocol is TCP", Defaults.DetectionTimeout, (o, t) => o with { DetectionTimeout = t }),
    ];

    public static OptionSpec[] Options => [.. All.Select(b => b.Option)];

    public static ProxyEngineOptions Read(OptionValues values) => All.Aggregate(Defaults, (options, bound) => bound.Apply(options, values, bound.Option.Name));

    private static (OptionSpec, Func<ProxyEngineOptions, OptionValues, string, ProxyEngineOptions>) Count(
        string name, string help, int? defaultValue, Func<ProxyEngineOptions, int, ProxyEngineOptions> set) =>
        (OptionSpec.Integer(name, help, defaultValue, 1), (options, values, option) => values.IntegerOrNull(option) is { } number ? set(options, number) : options);

    private static (OptionSpec, Func<ProxyEngineOptions, OptionValues, string, ProxyEngineOptions>) Time(
        string name, string help, TimeSpan defaultValue, Func<ProxyEngineOptions, TimeSpan, ProxyEngineOptions> set) => (
            OptionSpec.Duration(name, help, DurationText.Format(defaultValue)) with
            {
                Check = text => GoDuration.TryParse(text, out var time) && time > TimeSpan.Zero && time <= TimeSpan.FromDays(1)
                    ? null
                    : string.Create(CultureInfo.InvariantCulture, $"must be longer than 0s and at most 24h, not \"{text}\""),
            },
            (options, values, option) => set(options, values.Duration(option)));
}
