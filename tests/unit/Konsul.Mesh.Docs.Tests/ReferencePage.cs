using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Docs.Tests;

/// <summary>A generated page under docs/reference. KONSUL_UPDATE_GOLDEN=1 rewrites it.</summary>
internal static partial class ReferencePage
{
    public static string Root { get; } = FindRoot();

    public static void AssertCurrent(string name, IEnumerable<string> blocks)
    {
        var path = Path.Combine(Root, "docs", "reference", name);
        var expected = string.Join("\n\n", blocks.Prepend("<!-- Generated from the source by `make docs`. Do not edit. -->")) + "\n";
        var actual = GoldenFile.Expected(path, expected);
        var missing = string.Join('\n', expected.Split('\n').Except(actual.Split('\n')).Take(5));
        Assert.True(expected == actual, $"docs/reference/{name} is out of date; run `make docs`.\n{missing}");
    }

    /// <summary>For the part of a written page that stands between two markers.</summary>
    public static void AssertPartIsCurrent(string name, string part)
    {
        const string Start = "<!-- Generated from the source by `make docs`. -->\n", End = "\n<!-- End of the generated part. -->";
        var path = Path.Combine(Root, "docs", "reference", name);
        var page = File.ReadAllText(path);
        var expected = page.Split(Start)[0] + Start + part + End + page.Split(End)[1];
        Assert.True(expected == GoldenFile.Expected(path, expected), $"docs/reference/{name} is out of date; run `make docs`.");
    }

    public static string Table(string[] header, IEnumerable<string[]> rows) =>
        string.Join('\n', rows.Prepend([.. header.Select(_ => "---")]).Prepend(header).Select(Row));

    public static string Code(params IEnumerable<string> words) => string.Join(", ", words.Select(word => $"`{word}`"));

    /// <summary>Plain text as Markdown, with flags as code.</summary>
    public static string Prose(string text) => Flag().Replace(Markup().Replace(text, @"\$0"), "`$0`");

    private static string Row(string[] cells) =>
        $"| {string.Join(" | ", cells.Select(cell => cell.Replace("|", @"\|", StringComparison.Ordinal)))} |";

    private static string FindRoot()
    {
        var folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "Konsul.Mesh.sln")))
        {
            folder = Path.GetDirectoryName(folder) ?? throw new DirectoryNotFoundException("The tests must run inside the repository.");
        }

        return folder;
    }

    [GeneratedRegex("--[a-z][a-z0-9-]*")]
    private static partial Regex Flag();

    [GeneratedRegex(@"[*<\\]")]
    private static partial Regex Markup();
}
