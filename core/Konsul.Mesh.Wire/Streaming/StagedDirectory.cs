using Konsul.Mesh.Wire.Directories;
using Konsul.Mesh.Wire.Footprints;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>The pages received so far of a directory update.</summary>
/// <param name="Growth">The bytes that their entries have added to the directory in force.</param>
internal sealed record StagedDirectory(ServiceDirectory Directory, long Growth)
{
    /// <summary>Adds a page. An entry that does not fit the budget becomes a <see cref="WithheldEntry"/>.</summary>
    /// <exception cref="InvalidDataException">The page does not follow from the earlier ones.</exception>
    public StagedDirectory With(DirectoryUpdate page, ProxyConfiguration current, ShardPool? pool)
    {
        var committed = current.Directory ?? ServiceDirectory.Empty;
        var next = DirectoryDelta.Apply(page, Directory, committed, pool);
        if (!current.Budget.IsLimited)
        {
            return this with { Directory = next };
        }

        var held = current.Footprint;
        var growth = Growth;
        foreach (var entry in page.Entries.Select(received => next.Find(received.Service)!))
        {
            var old = committed.Find(entry.Service);
            var changesOnlyEndpoints = old is { WithheldFootprint: 0 } && old.ConfigVersion == entry.ConfigVersion;
            var type = changesOnlyEndpoints ? ResourceType.Endpoints : ResourceType.Directory;
            var allowance = new Allowance(current.Budget, held with { Total = held.Total + growth });
            var wanted = Footprint.OfOne(DirectoryShard.BytesOf(entry));
            var fits = entry.WithheldFootprint > 0 || allowance.Admit(type, entry.Service, wanted, DirectoryShard.BytesOf(old)) is null;
            var kept = fits ? entry : WithheldEntry.Of(entry);
            next = next.With([(entry.Service, kept)], pool);
            growth += DirectoryShard.BytesOf(kept) - DirectoryShard.BytesOf(old);
        }

        return new StagedDirectory(next, growth);
    }
}
