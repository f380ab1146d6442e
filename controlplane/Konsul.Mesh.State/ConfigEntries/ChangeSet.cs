using System.Collections.Immutable;

namespace Konsul.Mesh.State.ConfigEntries;

/// <summary>Entries that change together. The commands have no stamp, and a CAS index only in <see cref="ApplyConfigSet"/>.</summary>
public sealed record ChangeSet(ImmutableArray<SetConfigEntry> Writes, ImmutableArray<DeleteConfigEntry> Deletes)
{
    /// <summary>The entries that are deleted or written, each with the index that it is expected to have.</summary>
    public IEnumerable<(string Kind, string Name, ulong? Cas)> Targets() =>
        Deletes.Select(delete => (delete.Kind, delete.Name, delete.Cas))
            .Concat(Writes.Select(write => (write.Entry.Kind, write.Entry.Name, write.Cas)));
}
