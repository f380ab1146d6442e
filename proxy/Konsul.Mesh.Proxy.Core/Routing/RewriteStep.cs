using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>Rewrites the path or prefix that a rule matched.</summary>
internal sealed class RewriteStep(ServiceRouteHttpMatch? match, string with)
{
    private readonly string _matched = match is null ? "" : match.PathExact.Length > 0 ? match.PathExact : match.PathPrefix;

    /// <summary>Whether the whole path is replaced.</summary>
    public bool IsWhole { get; init; }

    /// <summary>Whether the result is always a valid request target.</summary>
    public bool IsVerbatim => HttpSyntax.IsValidTarget(with);

    /// <param name="target">The target as it was matched. Its query is preserved.</param>
    public string Apply(string target)
    {
        var path = RequestPath.WithoutQuery(target);
        return string.Concat(IsWhole ? with : RequestPath.Rewrite(path, _matched, with), target.AsSpan(path.Length));
    }
}
