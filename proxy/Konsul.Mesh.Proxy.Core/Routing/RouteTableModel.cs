using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Proxy.Core.Clusters;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>A compiled route table, replaced as a whole on change. The last rule is the catch-all.</summary>
internal sealed class RouteTableModel(RuleModel[] rules)
{
    private bool? _isAlwaysFast;

    /// <summary>The clusters that requests are forwarded to.</summary>
    public IEnumerable<ClusterState> Targets => rules.SelectMany(rule => rule.Targets);

    /// <summary>Whether the fast path supports every rule that may take the request.</summary>
    /// <param name="areHeadersFinal">False when the request's headers may be edited before it is routed.</param>
    public bool IsFast(IRoutedRequest request, bool areHeadersFinal)
    {
        if (_isAlwaysFast ??= Array.TrueForAll(rules, static r => r.IsFast))
        {
            return true;
        }

        foreach (var rule in rules)
        {
            if (!areHeadersFinal && rule.Matcher.UsesHeaders ? !rule.IsFast : rule.Matcher.Matches(request))
            {
                return rule.IsFast;
            }
        }

        return rules[^1].IsFast;
    }

    public RuleModel Match(IRoutedRequest request)
    {
        for (var i = 0; i < rules.Length - 1; i++)
        {
            if (rules[i].Matcher.Matches(request))
            {
                return rules[i];
            }
        }

        return rules[^1];
    }

    /// <summary>Routes a TCP connection by the last rule's split.</summary>
    public ClusterState Connection() => rules[^1].Next().Cluster;
}
