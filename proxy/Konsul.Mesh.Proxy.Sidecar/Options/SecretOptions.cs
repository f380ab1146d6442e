using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Proxy.Sidecar.Options;

/// <summary>Which secrets the sidecar writes to files, and where.</summary>
/// <param name="Prefixes">Empty for every secret that the sidecar may read.</param>
internal sealed record SecretOptions(
    string Directory, UnixFileMode FileMode, IReadOnlyList<string> Prefixes, IReadOnlyList<string> DatabaseRoles)
{
    private static readonly string[] Dependent = ["secrets-prefix", "secrets-database", "secrets-mode"];

    public static OptionSpec[] Options { get; } =
    [
        OptionSpec.Text("secrets-dir", "Write the secrets that the service may read to this directory, and keep them current") with
        {
            Placeholder = "DIR",
        },
        OptionSpec.List("secrets-prefix", "Deliver only secrets whose path starts with this; may be repeated") with
        {
            Placeholder = "PREFIX",
            Check = text => SecretSelectors.CheckPrefix(text) is { } reason ? $"{reason}, not \"{text}\"" : null,
        },
        OptionSpec.List("secrets-database", "Also deliver and renew credentials for this database role; may be repeated") with
        {
            Placeholder = "ROLE",
            Check = text => SecretSelectors.CheckDatabaseRole(text) is { } reason ? $"{reason}, not \"{text}\"" : null,
        },
        OptionSpec.Choice("secrets-mode", "Permissions of the files in --secrets-dir", "0640", "0600", "0640", "0644"),
    ];

    /// <returns>Null when delivery is off.</returns>
    public static SecretOptions? Read(OptionValues values)
    {
        if (values.TextOrNull("secrets-dir") is not { } directory)
        {
            return Dependent.FirstOrDefault(values.IsSet) is { } stray
                ? throw new StartupException(ExitCode.Usage, $"option --{stray} requires --secrets-dir")
                : null;
        }

        if (!Platform.IsUnix)
        {
            throw new StartupException(ExitCode.Usage, "option --secrets-dir is not supported on Windows");
        }

        return new SecretOptions(
            Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory)),
            (UnixFileMode)Convert.ToInt32(values.Text("secrets-mode"), 8),
            [.. values.List("secrets-prefix").Distinct()],
            [.. values.List("secrets-database").Distinct()]);
    }
}
