namespace Konsul.Mesh.Contracts.Routes;

/// <summary>A parameter in a route's query, or in its path if the path names it in braces.</summary>
/// <param name="Name">The name in the URL.</param>
/// <param name="Description">Its meaning and default, in whole sentences of Markdown.</param>
public sealed record RouteParameter(string Name, string Description)
{
    public bool IsRequired { get; init; }

    /// <summary>Whether it takes no value, like <c>?dry-run</c>.</summary>
    public bool IsFlag { get; init; }

    public bool IsInteger { get; init; }

    public bool IsRepeatable { get; init; }

    /// <summary>The words that it takes; empty for any text.</summary>
    public IReadOnlyList<string> Values { get; init; } = [];
}
