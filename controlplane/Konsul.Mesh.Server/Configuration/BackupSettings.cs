using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>Scheduled snapshots.</summary>
internal sealed record BackupSettings
{
    public static OptionSpec[] Options { get; } =
    [
        OptionSpec.Text("backup-dir", "Directory for scheduled snapshots; without it, none are taken") with { Placeholder = "DIR" },
        OptionSpec.Duration("backup-interval", "Time between scheduled snapshots, at least 1s", "1h"),
        OptionSpec.Integer("backup-retain", "Number of this server's scheduled snapshots to keep", 30, 1),
    ];

    /// <summary>Null for no schedule.</summary>
    public string? Directory { get; init; }

    public TimeSpan Interval { get; init; } = TimeSpan.FromHours(1);

    public int Retain { get; init; } = 30;

    /// <exception cref="StartupException">Usage (64): a value is out of range, or the directory cannot be written.</exception>
    public static BackupSettings From(OptionValues values)
    {
        if (values.TextOrNull("backup-dir") is not { } directory)
        {
            return values.IsSet("backup-interval") || values.IsSet("backup-retain")
                ? throw new StartupException(ExitCode.Usage, "--backup-interval and --backup-retain require --backup-dir")
                : new BackupSettings();
        }

        if (values.Duration("backup-interval") is not { TotalSeconds: >= 1, TotalDays: <= 3650 } interval)
            throw new StartupException(ExitCode.Usage, "--backup-interval must be between 1s and 87600h");
        try
        {
            var folder = System.IO.Directory.CreateDirectory(directory).FullName;
            File.Create(Path.Combine(folder, Path.GetRandomFileName()), 1, FileOptions.DeleteOnClose).Dispose();
            return new BackupSettings { Directory = folder, Interval = interval, Retain = values.Integer("backup-retain") };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException(ExitCode.Usage, $"cannot write to --backup-dir {directory}: {e.Message}", e);
        }
    }
}
