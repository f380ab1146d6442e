namespace Konsul.Mesh.Model.Snapshots;

/// <summary>The sizes of the tables for consistent hashing. A proxy needs them both to build a table and to know if it will fit.</summary>
public static class HashTableSize
{
    /// <summary>Prime sizes of a Maglev table, which should have 100 slots per endpoint.</summary>
    private const int SmallMaglev = 65537;
    private const int LargeMaglev = 655373;
    private const int SlotsPerEndpoint = 100;

    /// <summary>Per endpoint of a ring; fewer would make shares too uneven.</summary>
    private const int MinPoints = 32;
    private const int MaxPoints = 4096;

    /// <summary>Beyond this, endpoints get fewer points, which bounds the ring's memory and moves a few more keys per change.</summary>
    private const int MaxFullEndpoints = 256;

    /// <summary>Same zone, same region, elsewhere.</summary>
    private const int LocalityTiers = 3;

    public static int MaglevSlots(int endpoints) => endpoints * SlotsPerEndpoint > SmallMaglev ? LargeMaglev : SmallMaglev;

    /// <param name="minimum">The size of a ring of four endpoints.</param>
    /// <param name="maximum">The maximum ring size, unless there are more endpoints.</param>
    public static int RingPointsPerEndpoint(int endpoints, int minimum, int maximum)
    {
        var full = Math.Clamp(minimum / 4, MinPoints, MaxPoints);
        var wanted = Math.Clamp(full * MaxFullEndpoints / endpoints, MinPoints, full);
        return Math.Clamp(maximum / endpoints, 1, wanted);
    }

    /// <summary>The most that a cluster's tables take. Each locality tier has a table of its own.</summary>
    public static long Bytes(Balancing balancing, int endpoints)
    {
        var used = balancing.SubsetSize > 0 ? Math.Min(endpoints, balancing.SubsetSize) : endpoints;
        var tiers = Math.Min(used, balancing.PreferNear ? LocalityTiers : 1);
        if (tiers == 0)
        {
            return 0;
        }

        var perTier = (used + tiers - 1) / tiers;
        return balancing.Algorithm switch
        {
            BalancingAlgorithm.Maglev => (long)tiers * MaglevSlots(used) * sizeof(int),
            BalancingAlgorithm.RingHash => (long)used * (sizeof(ulong) + sizeof(int))
                * RingPointsPerEndpoint(perTier, balancing.MinimumRingSize, balancing.MaximumRingSize),
            _ => 0,
        };
    }
}
