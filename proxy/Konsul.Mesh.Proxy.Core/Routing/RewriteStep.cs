using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>Rewrites the path of a request.</summary>
internal sealed class RewriteStep
{
    private readonly Func<string, string?> _rewrite;

    /// <summary>Replaces the path or prefix that a rule matched.</summary>
    public RewriteStep(ServiceRouteHttpMatch? match, string with)
    {
        var matched = match is null ? "" : match.PathExact.Length > 0 ? match.PathExact : match.PathPrefix;
        _rewrite = path => RequestPath.Rewrite(path, matched, with);
        IsVerbatim = HttpSyntax.IsValidTarget(with);
    }

    private RewriteStep(Func<string, string?> rewrite, bool isVerbatim) => (_rewrite, IsVerbatim) = (rewrite, isVerbatim);

    /// <summary>Whether the result is always a valid request target.</summary>
    public bool IsVerbatim { get; }

    /// <summary>Null for a rule that leaves the path alone.</summary>
    public static RewriteStep? Of(RouteRule rule) => rule switch
    {
        { RegexRewrite: { } regex } => new(new RegexRewriter(regex.Pattern, regex.Substitution).Apply, isVerbatim: true),
        { PathRewrite: not "" } => new(_ => rule.PathRewrite, HttpSyntax.IsValidTarget(rule.PathRewrite)),
        { PrefixRewrite: not "" } => new(rule.Match, rule.PrefixRewrite),
        _ => null,
    };

    /// <param name="target">The target as it was matched. Its query is preserved.</param>
    /// <returns>Null if the request must be refused; see <see cref="RegexRewriter.Apply"/>.</returns>
    public string? Apply(string target)
    {
        var path = RequestPath.WithoutQuery(target);
        return _rewrite(path) is { } rewritten ? string.Concat(rewritten, target.AsSpan(path.Length)) : null;
    }
}
