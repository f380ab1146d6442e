using Konsul.Mesh.Releases;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Docs.Tests.Names;

/// <summary>
/// Every name that the newest release offered to scripts still exists. A name is a line such as <c>flag konsulctl kv get --resolve</c>.
/// Each release's <c>names.txt</c> has the lines that it added, so together they list the newest one's names. The golden file has those
/// that the current version adds.
/// </summary>
public sealed class ReleasedNamesTests
{
    private const string FileName = "names.txt";

    /// <summary>Options that were removed on purpose, with their variables and keys. The changelog lists their replacements.</summary>
    private static readonly string[] Removed = ["max-given-up", "max-held-body"];

    private static readonly Lazy<Task<SortedSet<string>>> Offered = new(ListAsync);

    [Fact]
    public async Task Names_OfTheNewestRelease_StillExist()
    {
        var released = ReleasedFixtures.Lines(FileName);

        var missing = released.Except(await Offered.Value).Except(CliNames.InheritedFlags()).Where(name => !IsRemoved(name)).ToList();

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

    private static bool IsRemoved(string name) =>
        Removed.Any(option => name.Replace('_', '-').EndsWith(option, StringComparison.OrdinalIgnoreCase));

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
