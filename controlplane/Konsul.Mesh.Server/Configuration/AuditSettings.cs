using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>Where the audit log goes.</summary>
internal sealed record AuditSettings
{
    public static OptionSpec[] Options { get; } = [OptionSpec.Text("audit-file", "File for the audit log")];

    /// <summary>Null when auditing is off.</summary>
    public string? File { get; init; }

    public static AuditSettings From(OptionValues values) => new() { File = values.TextOrNull("audit-file") };
}
