namespace Konsul.Mesh.Model.Versioning;

/// <summary>The releases whose programs may run beside this build. The data of every release opens, whatever its version.</summary>
public static class SupportedVersions
{
    public const string Oldest = "0.5.0";

    /// <summary>What an operator must do with an older program.</summary>
    public const string Advice = $"Upgrade through {Oldest}, or stop it and start the new version on its data.";

    private static readonly Version OldestNumber = new(Oldest);

    /// <summary>Every release announces a version number, so a client without one is not an old release.</summary>
    public static bool IsOutdated(string version) => Version.TryParse(version, out var number) && number < OldestNumber;

    /// <summary>Two sentences for an operator: why a program is refused, and what to do.</summary>
    /// <param name="subject">The words before the version, such as "This proxy runs".</param>
    /// <param name="version">One that <see cref="IsOutdated"/>.</param>
    public static string Refusal(string subject, string version) =>
        $"{subject} {Version.Parse(version)}, and the servers need {Oldest} or later. {Advice}";
}
