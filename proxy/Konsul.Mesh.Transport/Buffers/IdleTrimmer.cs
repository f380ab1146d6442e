using Konsul.Mesh.Net;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>
/// Returns garbage to the system while the process is idle. Startup, heartbeats and reports would otherwise keep all of gen0 resident,
/// which is sized for a busy proxy.
/// </summary>
public sealed class IdleTrimmer(Collector collector, TimeProvider time)
{
    internal static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>The process must have grown by one part in so many.</summary>
    private const int MinGrowth = 16;

    /// <summary>One percent of a core.</summary>
    private static readonly TimeSpan MaxIdleCpu = Interval / 100;

    private TimeSpan _cpu;

    /// <summary>Set for a process that carries no calls, and whose older generations would fill up with dead responses.</summary>
    public bool TrimsWhileBusy { get; init; }

    /// <summary>Runs until the result is disposed.</summary>
    public IDisposable Start() => time.OnSharedTick().CreateTimer(_ => Sample(Environment.CpuUsage.TotalTime), null, Interval, Interval);

    /// <param name="cpu">The CPU time of the process since it started.</param>
    internal void Sample(TimeSpan cpu)
    {
        var isIdle = cpu - _cpu <= MaxIdleCpu;
        _cpu = cpu;
        if (isIdle || TrimsWhileBusy)
        {
            collector.TryCollectInBackground(collector.Measure() / MinGrowth);
        }
    }
}
