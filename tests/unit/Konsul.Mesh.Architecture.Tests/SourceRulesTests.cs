namespace Konsul.Mesh.Architecture.Tests;

/// <summary>Rules on source files that no analyzer knows.</summary>
public sealed class SourceRulesTests
{
    private const int MaxLinesPerType = 400;

    private static readonly string[] AllFolders = [.. Repository.ProductFolders, "tests", "samples", "bench"];

    /// <summary>The files <c>Type.cs</c> and <c>Type.Concern.cs</c> count together, because a partial class is not a split.</summary>
    [Fact]
    public void Types_OverTheSizeCap_AreExactlyTheListedExceptions()
    {
        var listed = File.ReadLines(Path.Combine(Repository.Root, "eng", "lint", "size-exceptions.txt"))
            .Where(line => line.Length > 0 && !line.StartsWith('#'))
            .Select(line => line.Split(' ')[0]);

        var tooLong = Repository.Files("*.cs", Repository.ProductFolders)
            .GroupBy(TypeOf, file => File.ReadLines(file).Count())
            .Where(files => files.Sum() > MaxLinesPerType)
            .Select(files => files.Key);

        Assert.Equal(listed.Order(), tooLong.Order());

        static string TypeOf(string file)
        {
            var folder = Path.GetDirectoryName(Repository.Relative(file))!.Replace('\\', '/');
            var name = Path.GetFileName(file).Split('.')[0];
            return $"{folder}/{name}";
        }
    }

    [Fact]
    public void SourceFiles_HoldNoUnfinishedBusiness()
    {
        string[] marks = ["TO" + "DO", "FIX" + "ME", "Not" + "ImplementedException", "#pragma warning dis" + "able"];

        var offenders = Repository.Files("*.cs", AllFolders)
            .SelectMany(file => File.ReadLines(file).Select((text, line) => (file, line, text)))
            .Where(l => marks.Any(mark => l.text.Contains(mark, StringComparison.Ordinal)))
            .Select(l => $"{Repository.Relative(l.file)}:{l.line + 1}");

        Assert.Empty(offenders);
    }

    [Fact]
    public void SourceFiles_HoldOnePublicTypeEach()
    {
        var offenders = Repository.Files("*.cs", Repository.ProductFolders)
            .Select(file => (file, Types: File.ReadLines(file).Count(IsPublicTopLevelType)))
            .Where(f => f.Types > 1)
            .Select(f => $"{Repository.Relative(f.file)}: {f.Types}");

        Assert.Empty(offenders);
    }

    private static bool IsPublicTopLevelType(string line) =>
        line.StartsWith("public ", StringComparison.Ordinal)
        && line.Split(' ').Any(word => word is "class" or "record" or "struct" or "interface" or "enum" or "delegate");
}
