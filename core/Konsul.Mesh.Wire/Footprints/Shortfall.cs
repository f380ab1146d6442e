using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Footprints;

/// <summary>A resource that a proxy has refused because it does not fit.</summary>
/// <param name="Replaced">The footprint of the version in force.</param>
internal sealed record Shortfall(ResourceType Type, string Name, Footprint Wanted, long Replaced)
{
    /// <summary>How many resources it stands for.</summary>
    public int Count { get; init; } = 1;

    /// <summary>Whether it is the table that the named cluster's Maglev or ring hash policy needs.</summary>
    public bool IsHashTable { get; init; }

    private string Kind => IsHashTable ? "hash table of" : Type == ResourceType.Directory ? "service" : ResourceKinds.Label(Type);

    /// <summary>Names the largest of the refused resources, and the limit at which all of them would fit.</summary>
    /// <returns>Null if there are none.</returns>
    public static string? Explain(IReadOnlyCollection<Shortfall> refused, Footprint held, ConfigurationBudget budget)
    {
        if (refused.MaxBy(shortfall => shortfall.Wanted.Total / shortfall.Count) is not { } largest)
        {
            return null;
        }

        var whole = refused.Aggregate(held, (sum, next) => sum.Without(next.Replaced) + next.Wanted);
        var count = refused.Sum(shortfall => shortfall.Count);
        var others = count > 1 ? $" and {count - 1} more" : "";
        return $"{ConfigurationBudget.NeedsMore} {budget.LimitFor(whole.Peak) >> 20} MiB, "
            + $"and the proxy has {budget.MemoryLimit >> 20} MiB. It has no room for the {largest.Kind} \"{largest.Name}\"{others}.";
    }
}
