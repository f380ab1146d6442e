using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Routing;
using Konsul.Mesh.Proxy.Core.Clusters;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>A compiled route table, replaced as a whole on change.</summary>
/// <param name="fallback">Takes the requests that no rule matches. Without one, the last rule is the catch-all.</param>
internal sealed class RouteTableModel(RuleModel[] rules, RouteTableModel? fallback = null)
{
    private readonly RuleIndex _index = new(fallback is null ? rules[..^1] : rules);
    private readonly bool _isAlwaysFast = fallback is not { _isAlwaysFast: false } && Array.TrueForAll(rules, static r => r.IsFast);

    /// <summary>One rule forwards every path unchanged, as for a splitter.</summary>
    private readonly bool _ignoresPaths = fallback is null && rules is [{ Paths.Rewrites: false }];

    private PathGuard? _guard;

    public bool HasCors { get; } = fallback is { HasCors: true } || Array.Exists(rules, static r => r.Cors is not null);

    public bool HasEdge { get; } = fallback is { HasEdge: true } || Array.Exists(rules, static r => r.Edge is not null);

    /// <summary>The rule for the connections of a Gateway's TLS or TCP listener. They have nothing to match, so the first wins.</summary>
    public RuleModel First => rules.Length > 0 ? rules[0] : fallback!.First;

    /// <summary>The clusters that requests are forwarded to.</summary>
    public IEnumerable<ClusterState> Targets => rules.SelectMany(rule => rule.Targets);

    /// <summary>Those of its own rules, without the fallback's.</summary>
    public IEnumerable<BasicAuthModel> BasicAuths => rules.Select(rule => rule.Edge?.BasicAuth).OfType<BasicAuthModel>();

    private IEnumerable<PathRule> PathRules => rules.Select(rule => rule.Paths).Concat(fallback?.PathRules ?? []);

    /// <summary>The first rule that may take the request, if it has requests that the fast path does not support.</summary>
    /// <param name="areHeadersFinal">False when the request's headers may be edited before it is routed.</param>
    public RuleModel? FindUnlessFast(IRoutedRequest request, bool areHeadersFinal) =>
        !_isAlwaysFast && Find(request, areHeadersFinal) is { IsFast: false } rule ? rule : null;

    public RuleModel Match(IRoutedRequest request) => Find(request, areHeadersFinal: true);

    /// <summary>Matches the request, and has <see cref="PathGuard"/> check and rewrite its path.</summary>
    public MatchedRoute Admit(IRoutedRequest request, bool isFromOutside)
    {
        var rule = Match(request);
        return new(rule, _ignoresPaths ? "" : (_guard ??= new(PathRules)).Admit(request, rule.Paths, isFromOutside));
    }

    /// <summary>Routes a TCP connection by the last rule's split.</summary>
    public ClusterState Connection() => rules[^1].Next().Cluster;

    /// <inheritdoc cref="RuleIndex.Find"/>
    public RuleModel Find(IRoutedRequest request, bool areHeadersFinal) =>
        _index.Find(request, areHeadersFinal) ?? fallback?.Find(request, areHeadersFinal) ?? rules[^1];
}
