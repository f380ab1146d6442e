namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>The rule that takes a request, and what it makes of the path.</summary>
/// <param name="Rule">Null until the request is matched.</param>
/// <param name="Path">The new path, if the rule rewrites it. Null if the request must be refused.</param>
internal readonly record struct MatchedRoute(RuleModel? Rule, string? Path)
{
    public bool IsRefused => Rule is not null && Path is null;
}
