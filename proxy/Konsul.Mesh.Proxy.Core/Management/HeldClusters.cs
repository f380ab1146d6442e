using System.Collections.Immutable;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters;
using Endpoint = Konsul.Mesh.Model.Snapshots.Endpoint;

namespace Konsul.Mesh.Proxy.Core.Management;

/// <summary>Gives a cluster its <see cref="HeldEndpoints"/> for as long as it has any.</summary>
/// <param name="create">Makes the cluster for them, from its configuration and the cluster that they belong to.</param>
internal sealed class HeldClusters(Func<Cluster, ClusterState, ClusterState> create)
{
    /// <param name="endpoints">All of the cluster's.</param>
    /// <param name="hasTrials">False to keep even those on trial as a mere last resort.</param>
    public void Update(ClusterState cluster, Cluster config, ImmutableArray<Endpoint> endpoints, Place own, bool hasTrials)
    {
        var (held, trialShare) = HeldEndpoints.Select(endpoints);
        var share = hasTrials ? trialShare : 0;
        var isStandby = share == 0 && endpoints.Any(endpoint => endpoint is { IsDirectOnly: false, IsSilent: false });

        // Endpoints that lose their calls are withdrawn, even if they stay as a standby, so that pinned connections move too.
        if (cluster.Held is { Cluster: var old } before && (held.IsEmpty || (isStandby && !before.IsStandby)))
        {
            cluster.Held = null;
            old.Update(old.Model.Config, [], own);
            old.Retire();
        }

        if (held.IsEmpty)
        {
            return;
        }

        var heldConfig = HeldEndpoints.ConfigOf(config);
        var state = cluster.Held?.Cluster ?? create(heldConfig, cluster);
        state.Update(heldConfig, held, own);
        cluster.Held = new HeldEndpoints(state, share, isStandby);
    }
}
