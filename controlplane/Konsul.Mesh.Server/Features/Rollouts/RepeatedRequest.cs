using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Tells a retry from another request that reuses a rollout's ID.</summary>
internal static class RepeatedRequest
{
    /// <param name="entries">Those of the request; for a canary, its empty splitter.</param>
    public static bool Matches(Rollout rollout, RolloutRequest request, List<ConfigEntry> entries, StateView view)
    {
        if (request.Canary is { } canary)
            return rollout.Canary is { } plan && plan.Service == entries[0].Name && canary.Matches(plan);

        var hasAll = rollout.Entries.All(own => entries.Exists(entry => (entry.Kind, entry.Name) == (own.Kind, own.Name)));
        return rollout.Canary is null && hasAll && entries.TrueForAll(entry => WasInForce(entry, rollout, view));
    }

    /// <summary>
    /// Whether the entry had this content once the rollout had started: it was written by the rollout, or left out as unchanged. False if
    /// the history no longer reaches back that far.
    /// </summary>
    private static bool WasInForce(ConfigEntry entry, Rollout rollout, StateView view)
    {
        var revisions = view.History.Of(entry.Kind, entry.Name, view.Config.Find(entry.Kind, entry.Name));
        var isWritten = rollout.Entries.Any(own => (own.Kind, own.Name) == (entry.Kind, entry.Name));
        var revision = isWritten
            ? revisions.Find(r => r.Stamp.Rollout == rollout.Id && r.Stamp.Reason == RolloutSteps.StampOf(rollout).Reason)
            : revisions.FindLast(r => r.Stamp.Time is not { } at || at <= rollout.StartedAt);
        return EntryContent.AreSame(revision?.Entry, entry);
    }
}
