using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Proxy.Sidecar.Options;

/// <summary>The options that begin with <c>--check</c>.</summary>
internal sealed record HttpCheckOptions(ProbeOptions Probe, TimeSpan Interval)
{
    /// <returns>Null without --check-http.</returns>
    /// <exception cref="StartupException">Usage (64).</exception>
    public static HttpCheckOptions? Read(OptionValues values, int servicePort, string? socketPath)
    {
        var text = values.TextOrNull("check-http");
        var (interval, timeout) = (Duration("check-interval"), Duration("check-timeout"));
        if (text is null)
            return null;

        var socket = text[0] == '/' ? socketPath : null;
        var url = text[0] == '/' && socket is null ? $"http://127.0.0.1:{servicePort}{text}" : $"http://127.0.0.1{text}";
        return text[0] is '/' or ':' && Uri.TryCreate(url, UriKind.Absolute, out var target) && target is { Host: "127.0.0.1", Port: > 0 }
            ? new HttpCheckOptions(new ProbeOptions(ProbeOptions.Http, target, timeout) { SocketPath = socket }, interval)
            : throw SidecarOptions.Usage($"option --check-http must be /PATH or :PORT/PATH, not \"{text}\"");

        TimeSpan Duration(string name)
        {
            if (text is null && values.IsSet(name))
                throw SidecarOptions.Usage($"option --{name} requires --check-http");
            return values.Duration(name) is { TotalSeconds: >= 1 and <= 3600 } value
                ? value
                : throw SidecarOptions.Usage($"option --{name} must be between 1s and 1h");
        }
    }
}
