namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>The traffic of each service.</summary>
public sealed record ServiceTrafficReport
{
    /// <summary>The figures cover this period.</summary>
    public ObservedWindow Window { get; set; } = new();

    /// <summary>This is the sum over the listed services.</summary>
    public CallStats Total { get; set; } = new();

    /// <summary>The services are sorted by name. With the parameter `to`, they are the callers of that service.</summary>
    public IReadOnlyList<ServiceTraffic> Services { get; set; } = [];
}
