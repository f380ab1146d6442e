using System.Text.Json.Serialization;

namespace Konsul.Mesh.State.ConfigEntries;

/// <summary>Who changed a config entry, when and why.</summary>
/// <param name="Actor">The accessor ID of the token; empty without ACLs, and for the servers' own writes.</param>
/// <param name="Name">Chosen by the user.</param>
/// <param name="Rollout">The ID of the rollout that made the change.</param>
/// <param name="Time">Null for content that was written while no history was kept.</param>
public sealed record RevisionStamp(
    string Actor = "", string Name = "", string Reason = "", string Rollout = "", DateTimeOffset? Time = null)
{
    /// <summary>The person who logged in to get the token. It is stored here because such a token is soon deleted.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Username { get; init; }

    /// <summary>
    /// Whether two stamps belong to the same release, which is what one token wrote under one name. A release includes the steps of its
    /// rollouts, even if another token promoted them.
    /// </summary>
    public bool IsSameRelease(RevisionStamp other) =>
        Name == other.Name && (Actor == other.Actor || (Rollout.Length > 0 && Rollout == other.Rollout));
}
