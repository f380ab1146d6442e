namespace Konsul.Mesh.Raft;

/// <summary>
/// The durable log as the core reads it, on the core's own thread, without waiting. It holds what was reported durable and no less; it changes
/// only by what the core has asked for (StorageAppend) and by compaction of applied entries.
/// </summary>
public interface ILogStorage
{
    /// <summary>The hard state last written.</summary>
    HardState HardState { get; }

    /// <summary>The configuration at start, as of the applied index.</summary>
    ConfState Members { get; }

    /// <summary>The first available index: one past the snapshot.</summary>
    ulong FirstIndex { get; }

    /// <summary>The last index; <see cref="FirstIndex"/> - 1 when there is no entry.</summary>
    ulong LastIndex { get; }

    /// <summary>The snapshot that the log begins at.</summary>
    Snapshot Snapshot { get; }

    /// <summary>The term of an entry; also known for the index just before <see cref="FirstIndex"/>.</summary>
    LogRead TryGetTerm(ulong index, out ulong term);

    /// <summary>
    /// Adds entries in [<paramref name="low"/>, <paramref name="high"/>) to <paramref name="into"/>, up to <paramref name="maxBytes"/> but
    /// at least one.
    /// </summary>
    LogRead TryGetEntries(ulong low, ulong high, ulong maxBytes, List<Entry> into);
}
