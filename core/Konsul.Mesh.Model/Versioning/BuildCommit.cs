namespace Konsul.Mesh.Model.Versioning;

/// <summary>The commit that the running program was built from.</summary>
public static class BuildCommit
{
    /// <summary>The text that follows the version in <c>--version</c>. It is empty if the commit is unknown.</summary>
    public static string Suffix => SuffixFor(AppContext.GetData("Konsul.Commit") as string);

    /// <param name="setting">From the runtime configuration. In a published program, eng/build/stamp.sh has padded it with spaces.</param>
    internal static string SuffixFor(string? setting) => string.IsNullOrWhiteSpace(setting) ? "" : $" (commit {setting.TrimEnd()})";
}
