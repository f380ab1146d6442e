using k8s.Models;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Rollouts;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Kubernetes.Resources;

/// <summary>
/// Starts and follows the rollouts of a plan's guarded generations. A rollout starts only once the resource's status has the Guarded
/// condition, which tells the next leader to ask the servers about it even if the annotation is gone by then.
/// </summary>
internal sealed class RolloutDriver(
    RolloutClient client, EntryStore store, string releaseNamespace, Action<SyncWarning> record, Action changed, TimeProvider time)
{
    public static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    private const int Parallelism = 16;
    private const int MaxPollsBetweenAttempts = 15;

    private bool _isResumed;

    public static DateTimeOffset? NextPoll(EntryPlan plan) =>
        plan.Guards.Where(g => NeedsServers(plan, g.Key, g.Value)).Min(g => (DateTimeOffset?)g.Value.DueAt);

    /// <summary>Learns, once, which routers the previous leader's rollouts replaced. Call it before a plan is applied.</summary>
    /// <returns>Whether the plan is now out of date.</returns>
    public async Task<bool> ResumeAsync(EntryPlan plan, CancellationToken cancellationToken)
    {
        if (_isResumed)
            return false;
        var routers = plan.Guards.Where(g => !g.Value.HasEnded)
            .SelectMany(g => store.Owned.Where(e => e.Routes is not null && e.IsFrom(g.Key)), (g, e) => (g.Value, e.Key)).ToList();
        try
        {
            foreach (var (guard, key) in routers)
            {
                if (await client.HistoryAsync(key, cancellationToken) is [var newest, var previous, ..]
                    && newest.Rollout.Length > 0 && RolloutClient.EntryOf(previous) is { } replaced)
                    guard.ReplacedRouters[key.Name] = replaced.Entry;
            }
        }
        catch (Exception e) when (e is ServerException or HttpRequestException)
        {
            // Until a later pass finds out, a revert may need any generated entry.
            plan.Kept.UnionWith(store.Owned.Where(entry => entry.Resource is null).Select(entry => entry.Key));
            return false;
        }

        _isResumed = true;
        return routers.Count > 0;
    }

    public async Task AdvanceAsync(EntryPlan plan, CancellationToken cancellationToken)
    {
        // After one connection failure the rest of the pass fails at once, instead of each request waiting for its timeout.
        string? unreachable = null;
        var options = new ParallelOptions { MaxDegreeOfParallelism = Parallelism, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(plan.Guards, options, async (pair, _) =>
        {
            var (resource, guard) = pair;
            if (guard.Annotation?.Error is { } error)
                record(SyncWarning.On(guard.Resource, nameof(GuardReason.InvalidAnnotation), error));
            if (resource.Id.Kind.EntryKind is null && !guard.HasEnded && !plan.GuardedEntries.ContainsKey(resource))
                record(SyncWarning.On(guard.Resource, "GuardIgnored", "No parent of this route is a Service or a Gateway of this mesh"));
            if (!NeedsServers(plan, resource, guard))
            {
                if (!guard.HasEnded && Obstacle(plan, resource, guard) is { } obstacle)
                    Set(guard, obstacle);
                return;
            }

            if (time.GetUtcNow() < guard.DueAt)
                return;
            try
            {
                Set(guard, unreachable is null ? await StepAsync(plan, resource, guard, cancellationToken) : Waiting(guard, unreachable));
            }
            catch (ServerException e)
            {
                Set(guard, Waiting(guard, e.Message));
            }
            catch (HttpRequestException e)
            {
                Set(guard, Waiting(guard, unreachable = $"cannot reach the servers: {e.Message}"));
            }

            guard.Refusals = guard.Condition.IsUnknown ? 0 : guard.Refusals + 1;
            guard.DueAt = time.GetUtcNow() + (PollInterval * Math.Clamp(guard.Refusals, 1, MaxPollsBetweenAttempts));
            if (guard is { Annotation: null, MayHaveStarted: false })
                changed();
        });
    }

    private static bool NeedsServers(EntryPlan plan, ParsedResource resource, GuardState guard) =>
        !guard.HasEnded && (guard.Condition.Reason == GuardReason.Progressing || guard.Annotation is null
            || (Obstacle(plan, resource, guard) is null && GuardCondition.Read(guard.Resource) is not null));

    /// <summary>What keeps a rollout from starting, as far as the plan tells.</summary>
    private static GuardCondition? Obstacle(EntryPlan plan, ParsedResource resource, GuardState guard)
    {
        if (guard.Annotation?.Error is { } error)
            return new(GuardReason.InvalidAnnotation, error);
        if (plan.GuardedEntries.GetValueOrDefault(resource) is not [_, ..] keys)
            return new(GuardReason.NotApplied, "the resource is not accepted, or another cluster writes its entries");
        return keys.Where(key => !plan.Desired.ContainsKey(key))
            .Select(key => new GuardCondition(GuardReason.Pending, GuardPlanner.Explain(plan, key, resource).Message))
            .FirstOrDefault();
    }

    private static GuardCondition Waiting(GuardState guard, string message) =>
        guard.Condition.Reason == GuardReason.Progressing ? guard.Condition : new(GuardReason.Pending, message);

    private async Task<GuardCondition> StepAsync(
        EntryPlan plan, ParsedResource resource, GuardState guard, CancellationToken cancellationToken)
    {
        var tenant = resource.Id.Namespace == releaseNamespace ? null : resource.Id.Namespace;
        if (await client.FindAsync(guard.RolloutId, cancellationToken) is { } rollout)
            return RolloutTranslator.Translate(rollout, tenant, store.Datacenter);

        // The servers keep few ended rollouts, but the revisions that one wrote outlast it.
        var keys = plan.GuardedEntries.GetValueOrDefault(resource) ?? [];
        var histories = await Task.WhenAll(keys.Select(key => client.HistoryAsync(key, cancellationToken)));
        if (guard.Condition.Reason == GuardReason.Progressing
            || histories.Any(history => history.Any(revision => revision.Rollout == guard.RolloutId)))
        {
            return new(
                GuardReason.Expired,
                $"The servers no longer have the result of rollout {guard.RolloutId}. This generation will not be applied again.");
        }

        guard.MayHaveStarted = guard.Annotation is not null;
        if (!guard.MayHaveStarted)
            return GuardState.Starting;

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
            guard.ReplacedRouters[router.Name] = router;
        return await StartAsync(resource, guard, [.. keys.Select(key => plan.Desired[key]).Zip(stored)], tenant, cancellationToken);
    }

    private async Task<GuardCondition> StartAsync(
        ParsedResource resource, GuardState guard, List<(ManagedEntry Desired, ManagedEntry? Stored)> writes, string? tenant,
        CancellationToken cancellationToken)
    {
        // The servers limit a rollout's entries, and need one even to say that nothing changes.
        writes = [.. writes.Where(write => write.Desired.Digest != write.Stored?.Digest).DefaultIfEmpty(writes[^1])];
        try
        {
            var rollout = await client.StartAsync(guard, resource.RevisionName, writes, cancellationToken);
            return RolloutTranslator.Translate(rollout, tenant, store.Datacenter);
        }
        catch (ServerException e) when (RolloutClient.IsUnsupported(e))
        {
            return new(GuardReason.Unsupported, $"not every server can guard a change; upgrade them, or remove {GuardAnnotation.Key}");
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

    private void Set(GuardState guard, GuardCondition condition)
    {
        var old = guard.Condition.Reason;
        guard.Condition = condition;
        guard.MayHaveStarted |= condition.IsRejected || condition.Reason == GuardReason.Progressing;
        if (old == condition.Reason)
            return;
        changed();
        if (condition.Reason is GuardReason.Pending or GuardReason.NotApplied or GuardReason.Unchanged or GuardReason.InvalidAnnotation)
            return;
        var message = $"Generation {guard.Resource.Generation()}: {condition.Message}";
        record(SyncWarning.On(guard.Resource, $"{condition.Reason}", message) with { IsNormal = condition.IsTrue || condition.IsUnknown });
    }
}
