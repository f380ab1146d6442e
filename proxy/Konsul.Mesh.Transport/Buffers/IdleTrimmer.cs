using Konsul.Mesh.Net;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>
/// Returns garbage to the system while the process is idle. Startup, heartbeats and reports would otherwise keep all of gen0 resident,
/// which is sized for a busy proxy.
/// </summary>
public sealed class IdleTrimmer(IProcessMemory memory, TimeProvider time)
{
    internal static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>One percent of a core.</summary>
    private static readonly TimeSpan MaxIdleCpu = Interval / 100;

    private TimeSpan _cpu;
    private TimeSpan _cooldown;
    private long _leastBytes;

    /// <summary>Runs until the result is disposed.</summary>
    public IDisposable Start() => time.OnSharedTick().CreateTimer(_ => Sample(Environment.CpuUsage.TotalTime), null, Interval, Interval);

    /// <param name="cpu">The CPU time of the process since it started.</param>
    internal void Sample(TimeSpan cpu)
    {
        var (isIdle, bytes) = (cpu - _cpu <= MaxIdleCpu, memory.PrivateBytes());
        (_cpu, _cooldown, _leastBytes) = (cpu, _cooldown - Interval, Math.Min(_leastBytes, bytes));
        if (!isIdle || _cooldown > TimeSpan.Zero || bytes - _leastBytes < bytes / 16)
        {
            return;
        }

        var started = time.GetTimestamp();
        memory.ReleaseUnused();

        // A request that arrives meanwhile has to wait, so releases take at most a thousandth of the time.
        (_cooldown, _leastBytes) = (time.GetElapsedTime(started) * 1000, memory.PrivateBytes());
    }
}
