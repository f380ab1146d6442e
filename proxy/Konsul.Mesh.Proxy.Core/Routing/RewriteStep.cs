using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Model.Routing;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>Says that a request gets the path that <see cref="PathGuard"/> has made for it.</summary>
/// <param name="IsVerbatim">Whether the result is always a valid request target.</param>
internal sealed record RewriteStep(bool IsVerbatim)
{
    /// <summary>Null for a rule that leaves the path alone.</summary>
    public static RewriteStep? Of(RouteRule rule) => rule switch
    {
        { RegexRewrite: not null } => new(IsVerbatim: true),
        { PathRewrite: not "" and var path } => new(HttpSyntax.IsValidTarget(path)),
        { PrefixRewrite: not "" and var prefix } => new(HttpSyntax.IsValidTarget(prefix)),
        _ => null,
    };
}
