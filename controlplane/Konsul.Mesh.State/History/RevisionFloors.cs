using System.Globalization;
using System.Text;
using Konsul.Mesh.State.Collections;
using Konsul.Mesh.State.Snapshots;

namespace Konsul.Mesh.State.History;

/// <summary>Keeps an entry that has lost all its revisions from using their numbers again.</summary>
/// <remarks>
/// A counter for every name that ever existed would grow without limit. So the names are hashed into a fixed number of buckets, each with
/// the highest number that was dropped from it. An entry without revisions continues above its bucket's floor, and may skip numbers.
/// </remarks>
internal sealed record RevisionFloors(PersistentMap<string, ulong> Buckets)
{
    public const int MaxBuckets = 4096;

    public static RevisionFloors Empty { get; } = new(PersistentMap<string, ulong>.Empty(StringComparer.Ordinal));

    public bool IsEmpty => Buckets.IsEmpty;

    /// <summary>At least the highest number that the entry had when it last lost all its revisions.</summary>
    public long Of(string kind, string name) => (long)Buckets.GetValueOrDefault(BucketOf(kind, name));

    public RevisionFloors Raise(Revision dropped) => dropped.Number > Of(dropped.Kind, dropped.Name)
        ? new(Buckets.Set(BucketOf(dropped.Kind, dropped.Name), (ulong)dropped.Number))
        : this;

    private static string BucketOf(string kind, string name)
    {
        var hash = SnapshotFormat.Crc(Encoding.UTF8.GetBytes($"{kind}/{name}"));
        return (hash % MaxBuckets).ToString("x3", CultureInfo.InvariantCulture);
    }
}
