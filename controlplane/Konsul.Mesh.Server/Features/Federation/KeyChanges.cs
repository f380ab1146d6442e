using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>The global keys that changed in the primary after some index.</summary>
/// <param name="Changed">Oldest first.</param>
/// <param name="More">Set if later changes did not fit.</param>
/// <param name="Digest">Of all global keys and their indexes. If a secondary's differs after the changes, keys were deleted.</param>
/// <param name="Versions">Every global key with its index; only on request.</param>
internal sealed record KeyChanges(KeyChanges.Change[] Changed, bool More, ulong Digest, Dictionary<string, ulong>? Versions)
{
    private const int MaxBytes = 4 << 20;

    /// <summary>The index at which each global key was last written or marked.</summary>
    public static Dictionary<string, ulong> VersionsOf(StateView view) => (
        from key in GlobalKeys.Marked(view)
        let entry = view.Kv.Get(key)
        where entry is not null
        select (key, Math.Max(entry.ModifyIndex, view.Kv.EntryIndex(GlobalKeys.Marks + key)))).ToDictionary(StringComparer.Ordinal);

    public static ulong DigestOf(Dictionary<string, ulong> versions) => versions.Aggregate(0UL, (sum, version) =>
        unchecked(
            sum + BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes($"{version.Value} {version.Key}")))));

    public static KeyChanges Since(StateView view, ulong index, bool withVersions)
    {
        var (versions, changed, bytes) = (VersionsOf(view), new List<Change>(), 0L);
        foreach (var (key, at) in versions.Where(v => v.Value > index).OrderBy(v => v.Value))
        {
            // The keys of one transaction share an index, and the next page starts after it.
            if (bytes > MaxBytes && at > changed[^1].Index)
                return new KeyChanges([.. changed], true, 0, null);
            var entry = view.Kv.Get(key)!;
            changed.Add(new Change(key, entry.Value, entry.Flags, at));
            bytes += key.Length + entry.Value.Length;
        }

        return new KeyChanges([.. changed], false, DigestOf(versions), withVersions ? versions : null);
    }

    internal sealed record Change(string Key, ReadOnlyMemory<byte> Value, ulong Flags, ulong Index);
}
