using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>One mirror of a rule: the cluster that gets the copies, and the limit on those in flight.</summary>
internal sealed class MirrorStep(ClusterState cluster, RouteMirror rules)
{
    private int _open;

    public ClusterState Cluster => cluster;

    public RouteMirror Rules => rules;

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
