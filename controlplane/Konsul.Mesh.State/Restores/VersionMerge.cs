using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Restores;

/// <summary>The trials of guarded versions and their verdicts are about instances, so they stay with them.</summary>
internal static class VersionMerge
{
    public static void Run(StateDraft draft, TableSet live, SnapshotOrigin origin)
    {
        var (now, then) = (live.Get<RolloutTable>(), draft.Tables.Get<RolloutTable>());
        var ofEntries = then.All.Where(rollout => rollout.Deployment is null);
        var ofDeployments = now.All.Where(rollout => rollout.Deployment is not null);
        var rollouts = ofDeployments.Concat(ofEntries).DistinctBy(rollout => rollout.Id, StringComparer.Ordinal);
        var merged = now with { Rows = now.Rows.Rebuild(rollouts, rollout => rollout.Id, rollout => rollout) };
        foreach (var saved in origin == SnapshotOrigin.Past ? [] : then.AllVersions)
            merged = merged.With(Overrule(saved, now.VersionsOf(saved.Service)));
        draft.Tables.Set(merged);
    }

    private static ServiceVersions Overrule(ServiceVersions saved, ServiceVersions live)
    {
        var versions = saved with { Released = saved.Released.RemoveRange(live.Rejected) };
        versions = live.Rejected.Aggregate(versions, (all, version) => all.Reject(version));
        return live.Released.Aggregate(versions, (all, version) => all.Release(version));
    }
}
