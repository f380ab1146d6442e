using Markdig;
using Markdig.Extensions.AutoIdentifiers;
using Markdig.Renderers.Html;
using Markdig.Syntax;
using Markdig.Syntax.Inlines;

namespace Konsul.Mesh.Architecture.Tests;

/// <summary>The links and headings of a page, with the anchors that GitHub and the site give them.</summary>
internal sealed class MarkdownPage(string file)
{
    private static readonly MarkdownPipeline Pipeline =
        new MarkdownPipelineBuilder().UsePipeTables().UseAutoIdentifiers(AutoIdentifierOptions.GitHub).Build();

    private readonly MarkdownDocument _document = Markdown.Parse(File.ReadAllText(file), Pipeline);

    /// <summary>The links and images that point into the repository.</summary>
    public IEnumerable<Link> LocalLinks => _document.Descendants<LinkInline>()
        .Select(link => link.Url ?? "")
        .Where(url => !url.Contains(':'))
        .Select(Resolve);

    public bool HasAnchor(string anchor) => _document.Descendants<HeadingBlock>().Any(heading => heading.GetAttributes().Id == anchor);

    private Link Resolve(string url)
    {
        var parts = url.Split('#', 2);
        var target = parts[0].Length == 0 ? file : Path.GetFullPath(parts[0], Path.GetDirectoryName(file)!);
        return new Link(url, target, parts.ElementAtOrDefault(1));
    }

    internal sealed record Link(string Text, string File, string? Anchor);
}
