using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Rollouts;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Kubernetes.Resources;

/// <summary>Asks the servers about a rollout, or starts it. Each answer is a Guarded condition.</summary>
internal sealed class RolloutStep(RolloutClient client, EntryStore store, string releaseNamespace)
{
    /// <returns>Null if the servers never ran the change's rollout.</returns>
    public async Task<GuardCondition?> FindAsync(GuardedChange change, CancellationToken cancellationToken)
    {
        var guard = change.Guard;
        if (await client.FindAsync(guard.RolloutId, cancellationToken) is { } rollout)
            return Translate(rollout, change);

        // The servers keep few ended rollouts, but the revisions that one wrote outlast it.
        var histories = await Task.WhenAll(change.Keys.Select(key => client.HistoryAsync(key, cancellationToken)));
        var hasRun = guard.Condition.Reason == GuardReason.Progressing
            || histories.Any(history => history.Any(revision => revision.Rollout == guard.RolloutId));
        var outlook = RolloutTranslator.Outlook(guard.IsInSet);
        return hasRun ? new(GuardReason.Expired, $"The servers no longer have the result of rollout {guard.RolloutId}. {outlook}") : null;
    }

    /// <param name="set">Changes whose statuses have recorded the same rollout.</param>
    public async Task<GuardCondition> StartAsync(EntryPlan plan, List<GuardedChange> set, CancellationToken cancellationToken)
    {
        var keys = set.SelectMany(change => change.Keys).Distinct().ToList();
        var histories = await Task.WhenAll(keys.Select(key => client.HistoryAsync(key, cancellationToken)));

        // Superseding a rollout would make its unjudged change the state that a revert returns to.
        foreach (var history in histories)
        {
            if (await client.RunningAsync(history, cancellationToken) is { } other)
                return new(GuardReason.Pending, $"waiting for rollout {other} to end");
        }

        // The local copies may predate a revert, and have indexes of their own in a secondary datacenter.
        var stored = Array.ConvertAll(histories, RolloutClient.CurrentEntryOf);
        if (stored.Any(entry => entry is not null && entry.Owner != store.Owner))
            return GuardState.Starting;
        foreach (var router in stored.Select(entry => entry?.Entry).OfType<ServiceRouter>())
        {
            foreach (var change in set.Where(change => change.Keys.Contains(EntryKey.Router(router.Name))))
                change.Guard.ReplacedRouters[router.Name] = router;
        }

        return await SendAsync(set, [.. keys.Select(key => plan.Desired[key]).Zip(stored)], cancellationToken);
    }

    private async Task<GuardCondition> SendAsync(
        List<GuardedChange> set, List<(ManagedEntry Desired, ManagedEntry? Stored)> writes, CancellationToken cancellationToken)
    {
        // The servers limit a rollout's entries, and need one even to say that nothing changes.
        writes = [.. writes.Where(write => write.Desired.Digest != write.Stored?.Digest).DefaultIfEmpty(writes[^1])];
        var (first, longest) = (set[0], set.Select(change => change.Guard.Annotation!).MaxBy(annotation => annotation.Length)!);
        try
        {
            var rollout = await client.StartAsync(
                first.Guard.RolloutId, longest.Duration, first.Resource.RevisionName, writes, cancellationToken);
            return Translate(rollout, first);
        }
        catch (ServerException e) when (e.Status is 409 or 429)
        {
            return new(GuardReason.Pending, "waiting for other changes to end");
        }
        catch (ServerException e) when (e.Status < 500)
        {
            return new(GuardReason.Refused, $"the server refused the rollout: {e.Text}");
        }
    }

    private GuardCondition Translate(RolloutReport rollout, GuardedChange change)
    {
        var tenant = change.Resource.Id.Namespace == releaseNamespace ? null : change.Resource.Id.Namespace;
        return RolloutTranslator.Translate(rollout, tenant, store.Datacenter, change.Guard.IsInSet);
    }
}
