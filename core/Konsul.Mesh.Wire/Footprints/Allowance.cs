using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Footprints;

/// <summary>Decides whether the resources of one update fit a budget, each before it is decoded. Not thread-safe.</summary>
/// <remarks>
/// The versions that an update replaces stay in use until all of it has been applied, so admitting a resource frees nothing. A single
/// resource that does not grow is always admitted: the budget has room for that, and it is how a configuration shrinks again.
/// </remarks>
/// <param name="held">The configuration in force.</param>
internal sealed class Allowance(ConfigurationBudget budget, Footprint held)
{
    /// <summary>Less than this fraction of the limit fits the margin that a proxy keeps anyway.</summary>
    private const int SmallFraction = 64;

    private Footprint _admitted;
    private long _sinceRoomWasMade;

    public ConfigurationBudget Budget => budget;

    public Footprint Held => held;

    /// <summary>The last resource that did not fit; null if all did.</summary>
    public Shortfall? Refused { get; private set; }

    /// <param name="replaced">The footprint of the version in force.</param>
    /// <returns>Null, or why it does not fit.</returns>
    public string? Admit(ResourceType type, string name, Footprint wanted, long replaced) =>
        Admit(new Shortfall(type, name, wanted, replaced));

    /// <summary>A table that does not grow is built again for a change of endpoints, and so may use their part of the budget.</summary>
    /// <returns>Null, or why it does not fit.</returns>
    public string? AdmitHashTable(string cluster, long bytes, long replaced)
    {
        var type = bytes > replaced ? ResourceType.Cluster : ResourceType.Endpoints;
        return Admit(new Shortfall(type, cluster, Footprint.OfOne(bytes), replaced) { IsHashTable = true });
    }

    /// <returns>The reason.</returns>
    public string Refuse(Shortfall shortfall)
    {
        Refused = shortfall;
        return Shortfall.Explain([shortfall], held + _admitted, budget)!;
    }

    /// <param name="candidate">What is refused if it does not fit.</param>
    private string? Admit(Shortfall candidate)
    {
        if (!budget.IsLimited)
        {
            return null;
        }

        var (type, _, wanted, replaced) = candidate;
        var after = held.Without(replaced) + _admitted + wanted;
        var grows = wanted.Total > replaced || _admitted.Total > 0;
        if (grows && after.Peak > budget.CapacityFor(type))
        {
            return Refuse(candidate);
        }

        if (_admitted.Total == 0)
        {
            // Earlier updates may have left garbage, even if each was small.
            budget.MakeRoom?.Invoke(0);
        }

        _admitted += wanted;
        _sinceRoomWasMade += wanted.Total;
        if (_sinceRoomWasMade > budget.MemoryLimit / SmallFraction)
        {
            // What was admitted earlier has yet to be compiled.
            budget.MakeRoom?.Invoke(_admitted.Total);
            _sinceRoomWasMade = 0;
        }

        return null;
    }
}
