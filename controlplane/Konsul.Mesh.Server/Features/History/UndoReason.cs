using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.History;

/// <summary>
/// The reason on a revision with which a rollout restores what was there before it. Nothing else marks such a revision in the stored
/// history, so its wording cannot change.
/// </summary>
internal static class UndoReason
{
    private const string Prefix = "rollout ";

    public static string Of(RolloutStatus status) => Prefix + status.ToString().ToLowerInvariant();

    public static bool IsOn(RevisionStamp stamp) => stamp.Rollout.Length > 0 && stamp.Reason.StartsWith(Prefix, StringComparison.Ordinal);
}
