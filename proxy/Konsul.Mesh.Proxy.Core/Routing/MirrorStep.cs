using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>Mirrors an exact percentage of a rule's requests to a cluster, and limits the copies in flight.</summary>
internal sealed class MirrorStep(ClusterState cluster, RouteMirror rules)
{
    private readonly WeylSequence _copied = new(WeylSequence.Mirror);
    private int _open;

    public ClusterState Cluster => cluster;

    public RouteMirror Rules => rules;

    /// <summary>A copy is made from the request's <c>HttpContext</c> and its body stream.</summary>
    /// <param name="mirrors">Null for a rule without any.</param>
    public static bool NeedsGeneralPath(MirrorStep[]? mirrors) => mirrors is not null;

    public bool Takes() => _copied.Takes(rules.Percent);

    /// <summary>Acquires a slot for one copy; <see cref="Leave"/> releases it.</summary>
    public bool TryEnter()
    {
        if (Interlocked.Increment(ref _open) <= rules.MaxRequests)
        {
            return true;
        }

        Leave();
        return false;
    }

    public void Leave() => Interlocked.Decrement(ref _open);
}
