using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Routing;

/// <summary>What a route rule does with paths: which ones it takes, and as what it forwards them.</summary>
/// <exception cref="FormatException">A regular expression is invalid.</exception>
public sealed class PathRule(RouteRule rule)
{
    private readonly RegexRewriter? _regex = rule.RegexRewrite is { } regex ? new(regex.Pattern, regex.Substitution) : null;

    public RouteRule Definition => rule;

    public RouteMatcher Matcher { get; } = new(rule.Match);

    /// <summary>Whether it forwards any request, as opposed to responding to all itself.</summary>
    public bool Forwards { get; } = !rule.Shares.IsEmpty && rule.Fault is not { AbortPercent: >= 100 };

    /// <summary>Whether it forwards no request, or only those of some clients.</summary>
    public bool Restricts => !Forwards || rule.Edge?.RestrictsAccess() == true;

    public bool Rewrites { get; } = rule is { RegexRewrite: not null } or { PathRewrite: not "" } or { PrefixRewrite: not "" };

    /// <summary>Whether the rule's author, and not the client, has chosen the path that the app receives.</summary>
    public bool FixesPath { get; } = rule is { PathRewrite: not "" } or { Match.PathExact: not "" };

    /// <summary>The path that the app receives.</summary>
    /// <returns>Null if the rewrite would make a dot segment, as when /static becomes /files/ in "/static../secret".</returns>
    public string? Rewrite(string path)
    {
        if (_regex is null && rule.PrefixRewrite.Length == 0)
        {
            return rule.PathRewrite.Length > 0 ? rule.PathRewrite : path;
        }

        var matched = rule.Match?.LiteralPath() ?? "";
        var rewritten = _regex is null ? RequestPath.Rewrite(path, matched, rule.PrefixRewrite) : _regex.Apply(path);
        var replacement = rule.RegexRewrite?.Substitution ?? rule.PrefixRewrite;
        if (rewritten is null || GainsDotSegment(path, replacement, rewritten))
        {
            return null;
        }

        // An app could take the segment after two leading slashes for a host, and so serve another path.
        var gainsAuthority = HasAuthority(rewritten) && !HasAuthority(path) && !HasAuthority(replacement);
        return gainsAuthority ? $"/{rewritten.AsSpan().TrimStart('/')}" : rewritten;
    }

    /// <summary>Whether the other rule would send a request to the same backends, with the same headers and no lower body limit.</summary>
    public bool ForwardsLike(PathRule other)
    {
        var (ownLimit, otherLimit) = (rule.Edge?.MaxRequestBytes, other.Definition.Edge?.MaxRequestBytes);
        var evadesLimit = otherLimit > 0 && !(ownLimit > 0 && ownLimit <= otherLimit);
        return !evadesLimit && UsedShares(rule).All(own => UsedShares(other.Definition).Any(
            theirs => theirs.Cluster == own.Cluster && AreEqual(theirs.RequestHeaders, own.RequestHeaders)));
    }

    private static IEnumerable<RouteShare> UsedShares(RouteRule rule) => rule.Shares.Where(share => share.Parts > 0);

    private static bool AreEqual(HeaderModifiers? one, HeaderModifiers? other) => one is null || other is null
        ? one is null && other is null
        : one.Add.SequenceEqual(other.Add) && one.Set.SequenceEqual(other.Set) && one.Remove.SequenceEqual(other.Remove);

    private static bool GainsDotSegment(string path, string replacement, string rewritten)
    {
        // A replacement that ends in %2F makes one of "/queues../users" too, for an app that decodes it.
        var endsInEscape = replacement is [.., '%', _, _];
        return Gains(RequestPath.HasDotSegment) || (endsInEscape && Gains(PathReadings.MayHaveDotSegment));

        bool Gains(Func<string, bool> hasDotSegment) => hasDotSegment(rewritten) && !hasDotSegment(path) && !hasDotSegment(replacement);
    }

    private static bool HasAuthority(string path) => path.StartsWith("//", StringComparison.Ordinal);
}
