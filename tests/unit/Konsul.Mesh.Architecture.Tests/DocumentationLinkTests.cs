using System.Text.RegularExpressions;

namespace Konsul.Mesh.Architecture.Tests;

/// <summary>Files that the documentation or a comment points to exist.</summary>
public sealed class DocumentationLinkTests
{
    private static readonly string[] Folders = [.. Repository.ProductFolders, "bench", "deploy", "docs", "eng", "samples", "tests"];

    [Fact]
    public void Architecture_NamesSourceFilesThatExist()
    {
        var named = Matches(Path.Combine(Repository.Root, "ARCHITECTURE.md"), @"`([\w.]+/[\w./]+\.cs)`").ToList();

        Assert.NotEmpty(named);
        Assert.All(named, file => Assert.Contains(
            Repository.ProductFolders, folder => File.Exists(Path.Combine(Repository.Root, folder, $"Konsul.Mesh.{file}"))));
    }

    [Fact]
    public void MarkdownLinks_LeadToAFileAndAHeading()
    {
        var files = Repository.Files("*.md", Folders)
            .Concat(Directory.EnumerateFiles(Repository.Root, "*.md"))
            .Append(Path.Combine(Repository.Root, "ui", "README.md"));
        var pages = files.ToDictionary(file => file, file => new MarkdownPage(file));

        var broken =
            from page in pages
            from link in page.Value.LocalLinks
            where !Path.Exists(link.File) || (link.Anchor is not null && pages.GetValueOrDefault(link.File)?.HasAnchor(link.Anchor) != true)
            select $"{Repository.Relative(page.Key)}: {link.Text}";

        Assert.True(!broken.Any(), string.Join('\n', broken));
    }

    [Fact]
    public void Index_ListsEveryPageOfTheManual()
    {
        var index = Path.Combine(Repository.Root, "docs", "README.md");

        var listed = new MarkdownPage(index).LocalLinks.Select(link => link.File).Append(index);

        Assert.Empty(Repository.Files("*.md", "docs").Except(listed).Select(Repository.Relative));
    }

    [Fact]
    public void PagesNamedInSource_Exist()
    {
        string[] patterns = ["*.cs", "*.csproj", "*.proto", "*.sh", "*.yaml", "*.md"];

        var broken =
            from file in patterns.SelectMany(pattern => Repository.Files(pattern, Folders))
            from page in Matches(file, @"(?<![\w/])(docs/[\w/-]+\.md)")
            where !File.Exists(Path.Combine(Repository.Root, page))
            select $"{Repository.Relative(file)}: {page}";

        Assert.Empty(broken);
    }

    private static IEnumerable<string> Matches(string file, string pattern) =>
        Regex.Matches(File.ReadAllText(file), pattern).Select(match => match.Groups[1].Value);
}
