using System.Net.Sockets;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>Keeps the compromises that Windows and macOS need within a single development server.</summary>
internal static class PlatformRules
{
    private const string MeshTlsMinVersion = "mesh-tls-min-version";

    public static OptionSpec[] Options { get; } =
    [
        OptionSpec.Choice(MeshTlsMinVersion,
            "Minimum TLS version between proxies; TLSv1_2 requires --dev (default TLSv1_3, on a system without it TLSv1_2)",
            null, "TLSv1_2", "TLSv1_3"),
    ];

    /// <exception cref="StartupException">Usage (64): an option that this system cannot honor.</exception>
    public static void Check(OptionValues values)
    {
        if (Platform.IsLinux)
            return;

        // These systems do not sync directories, and a member that forgets a vote can make its cluster lose committed writes.
        if (!values.Flag("dev"))
            throw Usage($"--dev is required on {Platform.Name}; production servers run on Linux");
        if (FindClusterOption(values) is { } clustered)
            throw Unsupported(clustered);

        if (!Platform.HasTls13 && values.Text("tls-min-version") == "TLSv1_3")
            throw Unsupported("--tls-min-version TLSv1_3");
        if (Platform.IsUnix)
            return;

        // Only its file mode protects such a socket.
        if (values.List("http-also").Any(text => HttpSocket.Parse(text) is UnixDomainSocketEndPoint))
            throw Unsupported("--http-also with a Unix socket");
        if (values.IsSet("http-socket-mode"))
            throw Unsupported("--http-socket-mode");
    }

    /// <summary>Whether this server lets its proxies use TLS 1.2 with each other. Proxies have no setting of their own for it.</summary>
    /// <exception cref="StartupException">Usage (64): it is not a single development server.</exception>
    public static bool AllowsMeshTls12(OptionValues values)
    {
        var minimum = values.TextOrNull(MeshTlsMinVersion) ?? (Platform.HasTls13 ? "TLSv1_3" : "TLSv1_2");
        if (minimum == "TLSv1_3")
            return false;
        if (!values.Flag("dev"))
            throw Usage($"--{MeshTlsMinVersion} TLSv1_2 requires --dev");

        // A development server that joined a production cluster or datacenter would serve that mesh's proxies.
        if (FindClusterOption(values) is { } clustered)
            throw Usage($"--{MeshTlsMinVersion} TLSv1_2 cannot be used with {clustered}");
        return true;
    }

    /// <returns>An option that makes this server one of several; null if there is none.</returns>
    private static string? FindClusterOption(OptionValues values)
    {
        if (values.List("retry-join").Count > 0)
            return "--retry-join";
        if (values.List("retry-join-wan").Count > 0)
            return "--retry-join-wan";
        if (values.TextOrNull("join-token") is not null)
            return "--join-token";
        if (values.IsSet("raft-bootstrap") && !values.Flag("raft-bootstrap"))
            return "--raft-bootstrap=false";
        return values.Text("log") == "etcd" ? "--log etcd" : null;
    }

    private static StartupException Unsupported(string option) => Usage($"{option} is not supported on {Platform.Name}");

    private static StartupException Usage(string sentence) => new(ExitCode.Usage, sentence);
}
