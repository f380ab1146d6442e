using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Directories;

/// <summary>Computes and applies the difference between two directories. Every update has at least one page.</summary>
public static class DirectoryDelta
{
    /// <summary>The message size that a proxy accepts. An entry is never split, and takes about 100 bytes per instance.</summary>
    public const int MaxMessageBytes = 64 << 20;

    /// <summary>Bounds the memory that a server can make a proxy use.</summary>
    private const int MaxServices = 100_000;

    /// <summary>Keeps the buffers at both ends off the large object heap.</summary>
    private const int PageBytes = 48 << 10;

    /// <summary>The update for a peer that holds shards with these digests. Any other shard is replaced whole.</summary>
    public static IEnumerable<DirectoryUpdate> Resume(IReadOnlyList<ulong> digests, ServiceDirectory to) =>
        Pages([.. to.Shards.Select((shard, i) => i < digests.Count && digests[i] == shard.Digest ? shard : null)], to);

    public static IEnumerable<DirectoryUpdate> Between(ServiceDirectory from, ServiceDirectory to) => Pages(from.Shards, to);

    /// <param name="staged">The result of the update's previous page.</param>
    /// <param name="committed">The directory before the update.</param>
    /// <exception cref="InvalidDataException">The page does not fit.</exception>
    internal static ServiceDirectory Apply(DirectoryUpdate page, ServiceDirectory staged, ServiceDirectory committed, ShardPool? pool)
    {
        if (page.Cleared.Count > 0)
            staged = new([.. staged.Shards.Select((shard, i) => page.Cleared.Contains((uint)i) ? DirectoryShard.Empty : shard)]);

        var removed = page.Removed.Select(service => (service, (DirectoryEntry?)null));
        staged = staged.With(removed.Concat(page.Entries.Select(e => (e.Service, (DirectoryEntry?)WithKeptParts(e, committed)))), pool);
        return staged.Count <= MaxServices ? staged : throw new InvalidDataException($"The directory exceeds {MaxServices} services.");
    }

    private static IEnumerable<DirectoryUpdate> Pages(DirectoryShard?[] from, ServiceDirectory to)
    {
        var (page, bytes) = (new DirectoryUpdate(), 0);
        for (var i = 0; i < from.Length; i++)
        {
            var (held, wanted) = (from[i], to.Shards[i]);
            if (held == wanted)
                continue;

            if (held is null)
                page.Cleared.Add((uint)i);

            foreach (var entry in held?.Entries ?? [])
            {
                if (wanted.Find(entry.Service) is null)
                    page.Removed.Add(entry.Service);
            }

            foreach (var entry in wanted.Entries)
            {
                var old = held?.Find(entry.Service);
                if (old?.Version == entry.Version)
                    continue;

                if (bytes >= PageBytes)
                {
                    yield return page;
                    (page, bytes) = (new DirectoryUpdate(), 0);
                }

                page.Entries.Add(old is null ? entry : WithoutKeptParts(entry, old));
                bytes += page.Entries[^1].CalculateSize();
            }
        }

        page.Complete = true;
        yield return page;
    }

    private static DirectoryEntry WithoutKeptParts(DirectoryEntry entry, DirectoryEntry old)
    {
        if (entry.Parts.Count == 0)
            return entry;

        var held = old.Parts.ToLookup(part => part.Name);
        return WithParts(entry, entry.Parts.Select(part =>
            !part.Placeholder && held[part.Name].Contains(part) ? new DirectoryResource { Name = part.Name, Unchanged = true } : part));
    }

    private static DirectoryEntry WithKeptParts(DirectoryEntry entry, ServiceDirectory committed)
    {
        if (entry.Parts.Count == 0)
            return entry;

        var old = committed.Find(entry.Service)?.Parts ?? [];
        var held = old.ToLookup(part => part.Name);
        return WithParts(entry, entry.Parts.SelectMany(part => part switch
        {
            { Placeholder: true } => old.Where(p => EndpointParts.ClusterOf(p.Name) == part.Name).DefaultIfEmpty(part),
            { Unchanged: false } => [part],
            _ => held.Contains(part.Name) ? held[part.Name] : throw new InvalidDataException($"The directory lacks {part.Name}."),
        }));
    }

    private static DirectoryEntry WithParts(DirectoryEntry entry, IEnumerable<DirectoryResource> parts) => new()
    {
        Service = entry.Service,
        Version = entry.Version,
        ConfigVersion = entry.ConfigVersion,
        Keys = { entry.Keys },
        Resources = entry.Resources,
        Preload = entry.Preload,
        WithheldFootprint = entry.WithheldFootprint,
        WithheldBytes = entry.WithheldBytes,
        Parts = { parts },
    };
}
