namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>What a lack of memory is costing a proxy's clients.</summary>
/// <param name="LimitBytes">The lower of the cgroup's limit and the proxy's own.</param>
/// <param name="Dropped">The requests and connections that were refused or reset within <see cref="Window"/>.</param>
public sealed record MemoryShortage(long LimitBytes, long Dropped)
{
    /// <summary>Longer than the time between two traffic reports, so that the servers hear of every loss.</summary>
    public static readonly TimeSpan Window = TimeSpan.FromSeconds(30);
}
