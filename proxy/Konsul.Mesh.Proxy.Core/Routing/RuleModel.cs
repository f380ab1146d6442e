using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Routing;
using Konsul.Mesh.Proxy.Core.Clusters;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>One rule, compiled.</summary>
/// <param name="shares">The destinations with cumulative weights. The last one covers the remainder.</param>
internal sealed class RuleModel(PathRule paths, (int UpTo, RequestPlan Plan)[] shares, GatewayPolicyModel? edge = null)
{
    private readonly WeylSequence _split = new(WeylSequence.Split);

    public PathRule Paths => paths;

    public RouteMatcher Matcher { get; } = paths.Matcher;

    public CorsStep? Cors { get; init; }

    public GatewayPolicyModel? Edge => edge;

    /// <summary>Those of all its shares; null for none.</summary>
    public MirrorSet? Mirrors { get; } = shares is [var first, ..] ? first.Plan.Steps?.Mirrors : null;

    /// <summary>Whether the fast path supports every request that it takes.</summary>
    public bool IsFast => HasFastPlans && Mirrors is null && edge is not { IsAlwaysFast: false };

    /// <summary>The same, apart from <see cref="Edge"/> and <see cref="Mirrors"/>.</summary>
    public bool HasFastPlans { get; } = Array.TrueForAll(shares, static s => s.Plan.IsFast);

    public IEnumerable<ClusterState> Targets => shares.Where(s => s.Plan.Steps?.Response is null).Select(s => s.Plan.Cluster);

    /// <summary>The first share that satisfies the condition, whatever the weights.</summary>
    public RequestPlan? Find(Predicate<RequestPlan> condition) =>
        Array.FindIndex(shares, s => condition(s.Plan)) is >= 0 and var index ? shares[index].Plan : null;

    public RequestPlan Next()
    {
        if (shares.Length == 1)
        {
            return shares[0].Plan;
        }

        var at = _split.Next();
        var i = 0;
        while (at >= shares[i].UpTo)
        {
            i++;
        }

        return shares[i].Plan;
    }
}
