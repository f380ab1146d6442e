namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Bounds of the ring's size.</summary>
public sealed record RingHashConfig
{
    /// <summary>
    /// Sizes the ring. Each instance gets a quarter of this number in points, from 32 to 4,096, or fewer beyond 256 instances.
    /// </summary>
    /// <field default="`1024`"/>
    public long MinimumRingSize { get; init; }

    /// <summary>Limits the points on the ring. The default is also the highest value.</summary>
    /// <field default="`8388608`"/>
    public long MaximumRingSize { get; init; }
}
