using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>Where the audit log goes.</summary>
internal sealed record AuditSettings
{
    private const long MiB = 1024 * 1024;

    public static OptionSpec[] Options { get; } =
    [
        OptionSpec.Text("audit-file", "File for the audit log; without it, nothing is audited") with { Placeholder = "FILE" },
        OptionSpec.Integer("audit-max-size", "Size in MiB at which the audit log is rotated; 0 leaves rotation to another tool", 100),
        OptionSpec.Integer("audit-retain", "Number of rotated audit log files to keep", 10, 1),
    ];

    /// <summary>Null when auditing is off.</summary>
    public string? File { get; init; }

    /// <summary>0 disables rotation.</summary>
    public long MaxBytes { get; init; } = 100 * MiB;

    public int Retain { get; init; } = 10;

    /// <exception cref="StartupException">Usage (64): an option would have no effect.</exception>
    public static AuditSettings From(OptionValues values)
    {
        var (file, size) = (values.TextOrNull("audit-file"), values.Integer("audit-max-size"));
        if (file is null && (values.IsSet("audit-max-size") || values.IsSet("audit-retain")))
            throw new StartupException(ExitCode.Usage, "--audit-max-size and --audit-retain require --audit-file");
        if (size == 0 && values.IsSet("audit-retain"))
            throw new StartupException(ExitCode.Usage, "--audit-retain requires rotation, which --audit-max-size 0 disables");
        return new AuditSettings { File = file, MaxBytes = size * MiB, Retain = values.Integer("audit-retain") };
    }
}
