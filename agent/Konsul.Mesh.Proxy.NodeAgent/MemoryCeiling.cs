using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.NodeAgent;

/// <summary>
/// Collects garbage before it crowds the agent's code out of a small cgroup. The kernel does not kill a process that it can take pages of
/// code from, but the process then spends its time reading them back.
/// </summary>
/// <param name="limit">The cgroup's, in bytes.</param>
internal sealed class MemoryCeiling(Collector collector, long limit)
{
    /// <summary>The code and the <see cref="TypeDataPaging">type data</see> in use, and the kernel's memory for the process.</summary>
    private const long Reserve = 20 * 1024 * 1024;

    /// <summary>Keeps an agent whose live data is above the ceiling from collecting without end.</summary>
    private const long MinGrowth = 3 * 1024 * 1024;

    private static readonly TimeSpan BusyInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(1);

    /// <summary>How much data fits into a response that is built in memory.</summary>
    public long MaxResponseBytes => limit / 32;

    public async Task RunAsync(TimeProvider time, CancellationToken cancellation)
    {
        while (true)
        {
            var isNear = Enforce() > (limit - Reserve) / 2;
            await Task.Delay(isNear ? BusyInterval : IdleInterval, time, cancellation);
        }
    }

    /// <returns>The memory in use afterwards.</returns>
    public long Enforce()
    {
        var used = collector.Measure();
        return used > limit - Reserve && collector.TryCollect(MinGrowth, TimeSpan.Zero) ? collector.Measure() : used;
    }
}
