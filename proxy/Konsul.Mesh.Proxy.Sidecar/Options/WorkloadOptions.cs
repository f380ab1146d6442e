using System.Text;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Xds.Serving;
using Konsul.Mesh.Proxy.Xds.Translation;

namespace Konsul.Mesh.Proxy.Sidecar.Options;

/// <summary>Where the app gets xDS and its SPIFFE identity.</summary>
/// <param name="Directory">Set exactly for <c>konsul-proxy xds</c>.</param>
internal sealed record WorkloadOptions(string? Directory, string? SpiffeSocket, UnixFileMode FileMode)
{
    public const string XdsVerb = "xds";

    public static OptionSpec[] Options { get; } =
    [
        OptionSpec.Text("spiffe-socket", "Serve the SPIFFE Workload API on this Unix socket") with { Placeholder = "FILE" },
        OptionSpec.Choice(
            "file-mode", "Who may use --spiffe-socket and the files of xds, and so act as the service", "0600", "0600", "0640", "0644"),
    ];

    /// <summary>The options of every verb that only a data plane uses.</summary>
    private static IEnumerable<string> OfDataPlane =>
    [
        .. RedisOptionsReader.Options.Concat(TracingOptionsReader.Options).Concat(LimitOptions.Options).Select(option => option.Name),
        "hot-restart", "fastest-lane", "pin-event-loops", "kmux", "report-paths",
    ];

    /// <returns>Null if neither is served.</returns>
    public static WorkloadOptions? Read(OptionValues values)
    {
        var directory = values.Verb == XdsVerb ? ReadDirectory(values) : null;
        var socket = values.TextOrNull("spiffe-socket") is { } path ? SocketPath("spiffe-socket", path) : null;
        if (directory is null && socket is null)
            return values.IsSet("file-mode") ? throw SidecarOptions.Usage("option --file-mode requires --spiffe-socket") : null;
        return new WorkloadOptions(directory, socket, (UnixFileMode)Convert.ToInt32(values.Text("file-mode"), 8));
    }

    private static string ReadDirectory(OptionValues values)
    {
        // A variable may be meant for other programs too, as OpenTelemetry's are.
        foreach (var name in OfDataPlane.Where(values.IsSet))
        {
            if (values.VariableOf(name) is not { } variable)
                throw SidecarOptions.Usage($"option --{name} does not apply to xds, which carries no traffic");
            values.Warn($"{variable} does not apply to xds, which carries no traffic");
        }

        var given = values.TextOrNull("dir") ?? throw SidecarOptions.Usage("option --dir is required");
        var directory = Path.GetDirectoryName(SocketPath("dir", Path.Join(given, Bootstrap.SocketName)))!;
        return directory.AsSpan().ContainsAny("%?#")
            ? throw SidecarOptions.Usage("option --dir must not contain %, ? or #, because gRPC reads it as a URI")
            : directory;
    }

    private static string SocketPath(string option, string path)
    {
        if (!Platform.IsUnix)
            throw SidecarOptions.Usage($"option --{option} is not supported on Windows");
        path = Path.GetFullPath(path.StartsWith("unix://", StringComparison.Ordinal) ? path["unix://".Length..] : path);
        return Encoding.UTF8.GetByteCount(path) > GrpcSocket.MaxPathBytes
            ? throw SidecarOptions.Usage($"option --{option} is too long: the socket {path} exceeds {GrpcSocket.MaxPathBytes} bytes")
            : path;
    }
}
