using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>Where copies of an exact share of a rule's requests go, and how many are on their way.</summary>
internal sealed class MirrorStep(ClusterState cluster, RouteMirror rules)
{
    private readonly WeylSequence _copied = new(WeylSequence.Mirror);
    private int _open;

    public ClusterState Cluster => cluster;

    public RouteMirror Rules => rules;

    public bool Takes() => _copied.Takes(rules.Percent);

    /// <summary>Takes a place for one copy; <see cref="Leave"/> gives it back.</summary>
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
