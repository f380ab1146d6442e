using Konsul.Mesh.Releases;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Docs.Tests.Names;

/// <summary>
/// Every name that a release offered to scripts still exists. A name is a line such as <c>flag konsulctl kv get --resolve</c>.
/// Each release's <c>names.txt</c> has the lines that it added, and the golden file has those of the current version.
/// </summary>
public sealed class ReleasedNamesTests
{
    private const string FileName = "names.txt";

    private static readonly Lazy<Task<SortedSet<string>>> Offered = new(ListAsync);

    [Fact]
    public async Task Names_OfEveryRelease_StillExist()
    {
        var released = ReleasedFixtures.Lines(FileName);

        var missing = released.Except(await Offered.Value).Except(CliNames.InheritedFlags()).ToList();

        Assert.NotEmpty(released);
        Assert.True(missing.Count == 0, $"These released names are gone; keep each, at least as an alias:\n{string.Join('\n', missing)}");
    }

    [Fact]
    public async Task Names_AddedSinceTheNewestRelease_AreInTheGoldenFile()
    {
        var added = (await Offered.Value).Except(ReleasedFixtures.Lines(FileName)).ToList();
        var path = Path.Combine(Programs.Root, "tests", "unit", "Konsul.Mesh.Docs.Tests", "Names", "Golden", FileName);

        var golden = GoldenFile.Expected(path, string.Concat(added.Select(name => name + "\n")));

        var listed = golden.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var differences = added.Except(listed).Concat(listed.Except(added)).ToList();
        Assert.True(differences.Count == 0, $"{path} is out of date; run make docs. It differs in:\n{string.Join('\n', differences)}");
    }

    [Fact]
    public void NewestRelease_HasItsNamesRecorded()
    {
        var path = ReleasedFixtures.PathOf(PreviousRelease.All[^1], FileName);

        Assert.True(File.Exists(path), $"{path} is missing; eng/release/record-release.sh copies it from the release's commit.");
    }

    private static async Task<SortedSet<string>> ListAsync()
    {
        string[] names =
        [
            .. OptionNames.All(), .. ConsulAgentNames.All(), .. CliNames.Declared(), .. LiteralNames.Variables(),
            .. LiteralNames.Annotations(), .. LiteralNames.ChartAnnotations(), .. FieldNames.All(), .. await RouteNames.AllAsync(),
        ];
        return new(names, StringComparer.Ordinal);
    }
}
