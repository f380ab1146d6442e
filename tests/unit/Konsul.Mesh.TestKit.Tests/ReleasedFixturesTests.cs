using Konsul.Mesh.Releases;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.TestKit.Tests;

/// <summary>A fixture of a release never changes. If a test fails with one, the product has broken compatibility.</summary>
public sealed class ReleasedFixturesTests
{
    private const string Commands = $"{PreviousRelease.First}/commands.txt";

    [Fact]
    public void Fixtures_OfEveryRelease_MatchTheirChecksums()
    {
        var differences = string.Join('\n', ReleasedFixtures.Differences(GoldenFile.ReleasedFolder));

        Assert.True(differences.Length == 0, $"Restore these in {GoldenFile.ReleasedFolder} from git:\n{differences}");
    }

    [Fact]
    public void Differences_AppendedLine_NamesTheFixture()
    {
        using var copy = CopyFixtures();

        File.AppendAllText(copy.File(Commands), "SwUBe30=\n");

        Assert.Equal([$"{Commands} has changed"], ReleasedFixtures.Differences(copy.Path));
    }

    [Fact]
    public void Differences_RenamedFixture_NamesBothFiles()
    {
        using var copy = CopyFixtures();

        File.Move(copy.File(Commands), copy.File($"{Commands}.old"));

        Assert.Equal([$"{Commands} is missing", $"{Commands}.old is not in SHA256SUMS"], ReleasedFixtures.Differences(copy.Path));
    }

    [Fact]
    public void Releases_AreTheSameInTheCodeTheFixturesAndTheScript()
    {
        var folders = Directory.GetDirectories(GoldenFile.ReleasedFolder).Select(Path.GetFileName);
        var script = File.ReadAllText(Path.Combine(Programs.Root, "eng", "release", "previous-release.sh"));

        Assert.Equal(PreviousRelease.All.Order(StringComparer.Ordinal), folders.Order(StringComparer.Ordinal));
        Assert.Equal(PreviousRelease.Newest, PreviousRelease.All[^1]);
        Assert.Contains($"\ncommit={PreviousRelease.Newest} ", script, StringComparison.Ordinal);
    }

    private static TemporaryFolder CopyFixtures()
    {
        var copy = new TemporaryFolder();
        foreach (var file in Directory.GetFiles(GoldenFile.ReleasedFolder, "*", SearchOption.AllDirectories))
        {
            var target = copy.File(Path.GetRelativePath(GoldenFile.ReleasedFolder, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }

        return copy;
    }
}
