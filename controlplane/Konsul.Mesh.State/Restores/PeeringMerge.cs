using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Restores;

/// <summary>A peering that the snapshot has too keeps what its stream has delivered since: roots, gateways and instances.</summary>
internal static class PeeringMerge
{
    public static void Run(StateDraft draft, TableSet live)
    {
        var (now, then) = (live.Get<PeeringTables>(), draft.Peerings);
        var kept = now.Peerings.Values.Where(peering => then.Peerings.GetValueOrDefault(peering.Name)?.Id == peering.Id).ToList();
        if (kept.Count == 0)
            return;

        var keptNames = kept.Select(peering => peering.Name).ToHashSet(StringComparer.Ordinal);
        var liveImports = now.Imports.Values.Where(import => keptNames.Contains(import.Peer));
        var savedImports = then.Imports.Values.Where(import => !keptNames.Contains(import.Peer));

        // A slot is a virtual address. An import that has lost its slot gets another when its peer sends it again.
        var imports = liveImports.Concat(savedImports).DistinctBy(import => import.Slot).ToList();
        var merged = PeeringTables.Empty with
        {
            Peerings = kept.Aggregate(then.Peerings, (all, peering) => all.Set(peering.Name, peering)),
            Imports = then.Imports.Rebuild(imports, import => new(import.Peer, import.Name), import => import),
            Indexes = then.Indexes.Rebuild(then.Indexes, index => index.Key, _ => draft.Index),
        };
        draft.Peerings = imports.Aggregate(merged, (tables, import) => tables.Count(import, 1));
    }
}
