namespace Konsul.Mesh.Wire.Footprints;

/// <summary>The estimated memory of some resources, in bytes.</summary>
/// <param name="Total">Of all of them.</param>
/// <param name="Largest">Of the largest one.</param>
internal readonly record struct Footprint(long Total, long Largest)
{
    /// <summary>While a resource is replaced, both versions are held. A configuration that fits can therefore always be edited.</summary>
    public long Peak => Total + Largest;

    public static Footprint operator +(Footprint one, Footprint other) =>
        new(one.Total + other.Total, Math.Max(one.Largest, other.Largest));

    public static Footprint OfOne(long bytes) => new(bytes, bytes);

    /// <summary>After some of it has been released. The largest of the rest is not known, so the earlier one stands for it.</summary>
    public Footprint Without(long bytes) => this with { Total = Total - bytes };
}
