using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Directories;

/// <summary>The entries of a directory whose names hash alike, sorted by name. Immutable, and so are they.</summary>
internal sealed class DirectoryShard(DirectoryEntry[] entries)
{
    /// <summary>Contiguous, so that a lookup is one vectorized scan. Servers never build it.</summary>
    private uint[]? _keys;
    private long _bytes = -1;

    public static DirectoryShard Empty { get; } = new([]);

    public DirectoryEntry[] Entries { get; } = entries;

    public ulong Digest { get; } = entries.Aggregate(0UL, (sum, entry) => unchecked(sum + entry.Version));

    public bool HasPreloaded { get; } = Array.Exists(entries, entry => entry.Preload);

    public bool HasWithheld { get; } = Array.Exists(entries, entry => entry.WithheldFootprint > 0);

    /// <summary>The memory that the entries take in a proxy.</summary>
    public long Bytes => _bytes >= 0 ? _bytes : _bytes = Entries.Sum(BytesOf);

    public static long BytesOf(DirectoryEntry? entry)
    {
        const int PerMessage = 320;
        return entry is null ? 0 : entry.CalculateSize() + (PerMessage * (1L + entry.Parts.Count));
    }

    /// <returns>As for <see cref="Array.BinarySearch(Array, object)"/>.</returns>
    public static int IndexOf(ReadOnlySpan<DirectoryEntry> sorted, string service) => sorted.BinarySearch(new ByName(service));

    public DirectoryEntry? Find(string service) => IndexOf(Entries, service) is >= 0 and var index ? Entries[index] : null;

    public bool Contains(uint key) =>
        (_keys ??= [.. Entries.SelectMany(e => e.Keys.Concat(e.Parts.SelectMany(part => part.Keys)))]).AsSpan().Contains(key);

    public IEnumerable<string> ServicesWith(uint key) =>
        Entries.Where(e => e.Keys.Contains(key) || e.Parts.Any(part => part.Keys.Contains(key))).Select(e => e.Service);

    private readonly struct ByName(string service) : IComparable<DirectoryEntry>
    {
        public int CompareTo(DirectoryEntry? other) => string.CompareOrdinal(service, other!.Service);
    }
}
