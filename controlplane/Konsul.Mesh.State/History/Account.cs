using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.State.History;

/// <summary>What the history of an entry is charged to: its kind if it is mesh-wide, and otherwise the token that wrote it last.</summary>
/// <param name="MeshKind">Empty for a token's account.</param>
/// <param name="Actor">Empty for a mesh-wide account, and for entries that no token has written.</param>
internal readonly record struct Account(string MeshKind, string Actor)
{
    /// <summary>The mesh-wide accounts come last.</summary>
    public static IComparer<Account> Order { get; } = Comparer<Account>.Create(static (a, b) =>
        a.MeshKind == b.MeshKind ? string.CompareOrdinal(a.Actor, b.Actor) : string.CompareOrdinal(a.MeshKind, b.MeshKind));

    public static Account FirstMeshWide { get; } = new("\0", "");

    public bool IsMeshWide => MeshKind.Length > 0;

    /// <param name="revisions">Of one entry, oldest first; at least one.</param>
    public static Account Of(List<Revision> revisions)
    {
        var (kind, name) = (revisions[0].Kind, revisions[0].Name);
        if (!ConfigEntryReader.IsNamespaced(kind) || QualifiedName.NamespaceOf(name) == Intention.Wildcard)
            return new(kind, "");

        // The servers' own writes, such as the revert of a rollout, leave the entry with the token that caused them.
        return new("", revisions.FindLast(r => r.Stamp.Actor.Length > 0)?.Stamp.Actor ?? "");
    }
}
