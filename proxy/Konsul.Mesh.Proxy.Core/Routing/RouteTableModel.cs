using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.Clusters;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>A compiled route table, replaced as a whole on change.</summary>
/// <param name="fallback">Takes the requests that no rule matches. Without one, the last rule is the catch-all.</param>
internal sealed class RouteTableModel(RuleModel[] rules, RouteTableModel? fallback = null)
{
    private readonly RuleIndex _index = new(fallback is null ? rules[..^1] : rules);
    private readonly bool _isAlwaysFast = fallback is not { _isAlwaysFast: false } && Array.TrueForAll(rules, static r => r.IsFast);

    public bool HasCors { get; } = fallback is { HasCors: true } || Array.Exists(rules, static r => r.Cors is not null);

    public bool HasEdge { get; } = fallback is { HasEdge: true } || Array.Exists(rules, static r => r.Edge is not null);

    public bool RestrictsAccess { get; } =
        fallback is { RestrictsAccess: true } || Array.Exists(rules, static r => r.Edge is { RestrictsAccess: true });

    /// <summary>The rule for the connections of a Gateway's TLS or TCP listener. They have nothing to match, so the first wins.</summary>
    public RuleModel First => rules.Length > 0 ? rules[0] : fallback!.First;

    /// <summary>The clusters that requests are forwarded to.</summary>
    public IEnumerable<ClusterState> Targets => rules.SelectMany(rule => rule.Targets);

    /// <summary>Whether the fast path supports every rule that may take the request.</summary>
    /// <param name="areHeadersFinal">False when the request's headers may be edited before it is routed.</param>
    public bool IsFast(IRoutedRequest request, bool areHeadersFinal) => _isAlwaysFast || Find(request, areHeadersFinal).IsFast;

    public RuleModel Match(IRoutedRequest request) => Find(request, areHeadersFinal: true);

    /// <summary>
    /// Whether an app that merges slashes, decodes %2F or drops path parameters would read the path as that of another rule, which has an
    /// allowlist or an authorizer. For example, //admin matches the rule for / and would avoid the checks of the rule for /admin.
    /// </summary>
    /// <param name="matched">The rule that takes the request as it is.</param>
    public bool EvadesRestriction(IRoutedRequest request, RuleModel matched)
    {
        if (!RestrictsAccess)
        {
            return false;
        }

        var path = request.Path;
        var decoded = RequestPath.MostPermissive(path);
        return decoded != path && FindDecoded(request, decoded) is { Edge.RestrictsAccess: true } other && other != matched;
    }

    /// <summary>Routes a TCP connection by the last rule's split.</summary>
    public ClusterState Connection() => rules[^1].Next().Cluster;

    /// <inheritdoc cref="RuleIndex.Find"/>
    public RuleModel Find(IRoutedRequest request, bool areHeadersFinal) =>
        _index.Find(request, areHeadersFinal) ?? fallback?.Find(request, areHeadersFinal) ?? rules[^1];

    private RuleModel? FindDecoded(IRoutedRequest request, string path) =>
        Array.Find(rules, rule => rule.Matcher.MatchesDecoded(request, path)) ?? fallback?.FindDecoded(request, path);
}
