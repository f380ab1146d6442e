using System.Net;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>The HTTPS listener. It is separate from the gRPC port, where proxies and servers expect the mesh CA's certificate.</summary>
internal sealed record HttpsSettings(HostPort Address)
{
    private static readonly string[] RequireListener = ["tls-cert-file", "tls-key-file", "tls-ca-file"];

    public static OptionSpec[] Options { get; } =
    [
        OptionSpec.Listen("https-addr", "HTTPS API listen address, such as 0.0.0.0:8501 (default: disabled)"),
        FileOption("tls-cert-file",
            "PEM certificate and intermediates for --https-addr, reloaded on change (default: a certificate from the mesh CA)"),
        FileOption("tls-key-file", "PEM private key for --tls-cert-file, reloaded on change"),
        FileOption("tls-ca-file", "PEM file, or directory of files, with the CAs for --tls-verify-incoming, reloaded on change"),
        OptionSpec.Flag("tls-verify-incoming", "Require clients of --https-addr to present a certificate issued by --tls-ca-file"),
        OptionSpec.Choice("tls-min-version", "Minimum TLS version on --https-addr and --grpc-addr", "TLSv1_2", "TLSv1_2", "TLSv1_3"),
        OptionSpec.List("tls-san", "Additional DNS names and IP addresses for the server's certificate from the mesh CA") with
        {
            Check = text => IsSubjectName(text) ? null : $"must be an IP address or an ASCII DNS name, not \"{text}\"",
        },
    ];

    /// <summary>Null: serve the mesh CA's certificate.</summary>
    public string? CertificateFile { get; init; }

    public string? KeyFile { get; init; }

    /// <summary>A file or a directory. If set, clients must present a certificate from one of these CAs.</summary>
    public string? ClientCaPath { get; init; }

    /// <returns>Null without <c>--https-addr</c>.</returns>
    /// <exception cref="StartupException">Usage (64): an option that would have no effect.</exception>
    public static HttpsSettings? From(OptionValues values)
    {
        var verify = values.Flag("tls-verify-incoming");
        if (values.HostPortOrNull("https-addr") is not { } address)
        {
            var unused = verify ? "tls-verify-incoming" : RequireListener.FirstOrDefault(name => values.TextOrNull(name) is not null);
            return unused is null ? null : throw Usage($"--{unused} requires --https-addr; the gRPC port always uses the mesh CA");
        }

        var settings = new HttpsSettings(address)
        {
            CertificateFile = values.TextOrNull("tls-cert-file"),
            KeyFile = values.TextOrNull("tls-key-file"),
            ClientCaPath = values.TextOrNull("tls-ca-file"),
        };
        if ((settings.CertificateFile is null) != (settings.KeyFile is null))
            throw Usage("--tls-cert-file and --tls-key-file must be set together");
        if (verify && settings.ClientCaPath is null)
            throw Usage("--tls-verify-incoming requires --tls-ca-file");
        return verify ? settings : settings with { ClientCaPath = null };
    }

    /// <summary>Whether a certificate can carry it as an IP address or a DNS name, which may start with a wildcard label.</summary>
    public static bool IsSubjectName(string text) => IPAddress.TryParse(text, out _)
        || (text.All(char.IsAscii)
            && Uri.CheckHostName(text.StartsWith("*.", StringComparison.Ordinal) ? text[2..] : text) == UriHostNameType.Dns);

    private static OptionSpec FileOption(string name, string help) => OptionSpec.Text(name, help) with { Placeholder = "FILE" };

    private static StartupException Usage(string message) => new(ExitCode.Usage, message);
}
