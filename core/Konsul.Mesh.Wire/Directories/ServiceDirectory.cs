using System.Globalization;
using System.Runtime.InteropServices;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Directories;

/// <summary>The encoded services that a transparent proxy may capture. Immutable; versions share their unchanged shards.</summary>
public sealed class ServiceDirectory
{
    /// <summary>Part of the protocol, like <see cref="ShardOf"/>.</summary>
    internal const int ShardCount = 128;

    internal ServiceDirectory(DirectoryShard[] shards) => Shards = shards;

    public static ServiceDirectory Empty { get; } = new([.. Enumerable.Repeat(DirectoryShard.Empty, ShardCount)]);

    public int Count => Shards.Sum(shard => shard.Entries.Length);

    public IEnumerable<DirectoryEntry> Entries => Shards.SelectMany(shard => shard.Entries);

    /// <summary>The version of each service, in order of names.</summary>
    public IEnumerable<KeyValuePair<string, string>> Versions => Entries.OrderBy(e => e.Service, StringComparer.Ordinal)
        .Select(e => KeyValuePair.Create(e.Service, e.Version.ToString("x16", CultureInfo.InvariantCulture)));

    /// <summary>Changes with anything but endpoints.</summary>
    public long ConfigVersion => Entries.Sum(entry => (long)entry.ConfigVersion);

    internal DirectoryShard[] Shards { get; }

    /// <summary>The memory that it takes in a proxy.</summary>
    internal long Bytes => Shards.Sum(shard => shard.Bytes);

    internal IEnumerable<string> Preloaded =>
        Shards.Where(shard => shard.HasPreloaded).SelectMany(shard => shard.Entries).Where(e => e.Preload).Select(e => e.Service);

    internal IEnumerable<DirectoryEntry> Withheld =>
        Shards.Where(shard => shard.HasWithheld).SelectMany(shard => shard.Entries).Where(entry => entry.WithheldFootprint > 0);

    public DirectoryEntry? Find(string service) => Shards[ShardOf(service)].Find(service);

    /// <param name="key">See <see cref="DirectoryKey"/>.</param>
    public string[] ServicesWith(uint key)
    {
        string[] services = [];
        foreach (var shard in Shards)
        {
            if (shard.Contains(key))
                services = [.. services, .. shard.ServicesWith(key)];
        }

        return services;
    }

    /// <param name="changes">A null entry removes the service.</param>
    /// <returns>This object if nothing changes.</returns>
    public ServiceDirectory With(IEnumerable<(string Service, DirectoryEntry? Entry)> changes, ShardPool? pool)
    {
        Dictionary<int, List<DirectoryEntry>> edited = [];
        foreach (var (service, entry) in changes)
        {
            var number = ShardOf(service);
            if (!edited.TryGetValue(number, out var entries))
            {
                if (Shards[number].Find(service)?.Version == entry?.Version)
                    continue;

                edited[number] = entries = [.. Shards[number].Entries];
            }

            var index = DirectoryShard.IndexOf(CollectionsMarshal.AsSpan(entries), service);
            if (index >= 0)
                entries.RemoveAt(index);
            if (entry is not null)
                entries.Insert(index >= 0 ? index : ~index, entry);
        }

        if (edited.Count == 0)
            return this;

        DirectoryShard[] shards = [.. Shards];
        foreach (var (number, entries) in edited)
        {
            var shard = new DirectoryShard([.. entries]);
            shards[number] = pool?.Intern(shard) ?? shard;
        }

        return new ServiceDirectory(shards);
    }

    private static int ShardOf(string service)
    {
        var hash = DirectoryKey.Of(service);
        return (int)((hash ^ (hash >> 16)) % ShardCount);
    }
}
