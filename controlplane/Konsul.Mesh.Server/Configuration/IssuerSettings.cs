using System.Collections.Immutable;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>The external issuer that this server's options name: files, Vault, or neither.</summary>
internal sealed record IssuerSettings
{
    public static OptionSpec[] Options { get; } =
    [
        OptionSpec.List("ca-issuer-cert",
            "PEM files, or directories of them, with an intermediate CA and its chain; the mesh signs with it and its renewals") with
        {
            Placeholder = "FILE",
        },
        OptionSpec.Text("ca-issuer-key", "PEM private key for --ca-issuer-cert") with { Placeholder = "FILE" },
        OptionSpec.Text("ca-issuer-password-file", "File containing the password of --ca-issuer-key") with { Placeholder = "FILE" },
        OptionSpec.Duration("ca-issuer-interval", "How often the leader checks the issuer's files or Vault", "30s"),
        .. VaultOptions.All,
    ];

    /// <summary>Empty unless the issuer is in files.</summary>
    public ImmutableArray<string> CertificatePaths { get; init; } = [];

    public string KeyFile { get; init; } = "";

    public string? PasswordFile { get; init; }

    public VaultSettings? Vault { get; init; }

    /// <summary>Also applies to a Vault that was configured through the API.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(30);

    /// <exception cref="StartupException">Usage (64).</exception>
    public static IssuerSettings From(OptionValues values)
    {
        var settings = new IssuerSettings
        {
            CertificatePaths = [.. values.List("ca-issuer-cert")],
            KeyFile = values.TextOrNull("ca-issuer-key") ?? "",
            PasswordFile = values.TextOrNull("ca-issuer-password-file"),
            Vault = VaultOptions.Read(values),
            Interval = values.Duration("ca-issuer-interval"),
        };
        var hasFiles = !settings.CertificatePaths.IsEmpty;
        if (hasFiles != settings.KeyFile.Length > 0)
            throw Usage("--ca-issuer-cert and --ca-issuer-key must be set together");
        if (settings.PasswordFile is not null && !hasFiles)
            throw Usage("--ca-issuer-password-file requires --ca-issuer-key");
        if (hasFiles && settings.Vault is not null)
            throw Usage("--ca-issuer-cert cannot be used with --ca-vault-addr");
        if (settings.Interval < TimeSpan.FromSeconds(1) || settings.Interval > TimeSpan.FromHours(24))
            throw Usage("--ca-issuer-interval must be from 1s to 24h");
        return settings;
    }

    private static StartupException Usage(string message) => new(ExitCode.Usage, message);
}
