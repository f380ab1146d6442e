using System.ComponentModel.DataAnnotations;

namespace Konsul.Mesh.Contracts.History;

/// <summary>Who changed a config entry, when and why.</summary>
public record RevisionSummary
{
    /// <summary>The kind of the config entry, such as `service-router`.</summary>
    public string Kind { get; set; } = "";

    /// <summary>The name of the config entry. Outside the default namespace it is `NAMESPACE/NAME`.</summary>
    public string Name { get; set; } = "";

    /// <summary>The number of the revision, which counts the entry's changes from 1. It is 0 in a secondary datacenter.</summary>
    public long Revision { get; set; }

    /// <summary>The log index of the write. The revisions of one atomic write share it.</summary>
    public ulong Index { get; set; }

    /// <summary>When the revision was written. It is null if the entry is older than its history.</summary>
    public DateTimeOffset? Time { get; set; }

    /// <summary>The accessor ID of the token that wrote it. It is empty without ACLs, and for the servers' own writes.</summary>
    public string Actor { get; set; } = "";

    /// <summary>The description of that token. It is empty without `acl:read`.</summary>
    public string ActorName { get; set; } = "";

    /// <summary>The person who got that token from an `oidc` or `ldap` login. It is empty for other tokens.</summary>
    public string Username { get; set; } = "";

    /// <summary>The name that the writer gave to the revision. It is empty if there is none.</summary>
    public string RevisionName { get; set; } = "";

    /// <summary>What the write did to the entry.</summary>
    [AllowedValues(EntryAction.Create, EntryAction.Update, EntryAction.Delete)]
    public string Action { get; set; } = "";

    /// <summary>Why the servers wrote it, in words for people, such as `rollback to revision 3`. It is empty for a plain write.</summary>
    public string Reason { get; set; } = "";

    /// <summary>The ID of the rollout that wrote the revision. It is empty for other writes.</summary>
    public string Rollout { get; set; } = "";

    /// <summary>Whether that rollout wrote the revision to restore what was there before it.</summary>
    public bool UndoesRollout { get; set; }
}
