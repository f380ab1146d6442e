using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Workloads;

/// <summary>Watches one proxy during a workload. It must keep to its limit.</summary>
internal sealed class MemoryWatch(SidecarProcess proxy, int mebibytes)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly long _limit = (long)(mebibytes + (ProxyLauncher.UsesJit(Programs.Proxy) ? ProxyLimits.JitMebibytes : 0)) << 20;
    private long _peak;

    public bool WasBusy => _peak > _limit / 2;

    public IEnumerable<string> FindFaults()
    {
        if (proxy.Process.HasExited)
        {
            yield return $"{proxy.Process.Name} has exited: {proxy.Process.Output}";
        }

        if (_peak > _limit)
        {
            yield return $"{proxy.Process.Name} took {_peak >> 20} MiB, over its limit of {_limit >> 20}";
        }
    }

    public override string ToString() => $"{proxy.Process.Name} {_peak >> 20} MiB";

    public async Task WatchAsync(Task workload)
    {
        while (await OutlastsIntervalAsync(workload) && !proxy.Process.HasExited)
        {
            _peak = Math.Max(_peak, proxy.Process.PrivateMemory());
        }
    }

    private static async Task<bool> OutlastsIntervalAsync(Task workload)
    {
        await Record.ExceptionAsync(() => workload.WaitAsync(Interval));
        return !workload.IsCompleted;
    }
}
