using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Proxy.Core.Clusters;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>A route table, compiled; replaced as a whole by a new one. The last rule takes what no other does.</summary>
internal sealed class RouteTableModel(RuleModel[] rules)
{
    public RequestPlan Plan(IRoutedRequest request) => Match(request).Next();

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

    /// <summary>A connection of which nothing is known but that it came: by the shares of the last rule.</summary>
    public ClusterState Connection() => rules[^1].Next().Cluster;
}
