using System.Text.RegularExpressions;

namespace Konsul.Mesh.Architecture.Tests;

/// <summary>docs/internals/reliability.md says which test shows what: a test that was renamed or removed must not be named there any more.</summary>
public sealed partial class DocumentedTestsTests
{
    [Fact]
    public void ReliabilityPage_NamesTestsThatExist()
    {
        var sources = Repository.Files("*.cs", "tests").ToLookup(Path.GetFileNameWithoutExtension, File.ReadAllText);

        var named = Named().Matches(File.ReadAllText(Path.Combine(Repository.Root, "docs", "internals", "reliability.md"))).ToList();

        Assert.True(named.Count > 45, $"only {named.Count} names were found");
        Assert.Empty(named.Where(n => !sources[n.Groups["class"].Value].Any(s => s.Contains($" {n.Groups["method"].Value}", StringComparison.Ordinal))).Select(n => n.Value));
    }

    /// <summary>A class and the beginning of a method, or a class alone.</summary>
    [GeneratedRegex(@"`(?<class>\w+(Tests|Regressions|Partitions))(\.(?<method>\w+)…?)?`")]
    private static partial Regex Named();
}
