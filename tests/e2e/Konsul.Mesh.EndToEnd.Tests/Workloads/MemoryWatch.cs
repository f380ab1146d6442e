using System.Globalization;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Workloads;

/// <summary>Watches one proxy during a workload. It must keep to its limit, and let work wait only while its memory is short.</summary>
internal sealed class MemoryWatch(SidecarProcess proxy, int mebibytes)
{
    /// <summary>A burst is paced until its real size shows, so a shorter wait needs no shortage.</summary>
    private const int MaxSamplesOfNeedlessWait = 12;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly long _limit = (long)(mebibytes + (ProxyLauncher.UsesJit(Programs.Proxy) ? ProxyLimits.JitMebibytes : 0)) << 20;
    private long _peak;
    private int _needlessWait;
    private int _longestNeedlessWait;
    private double _mostWaiting;

    public bool WasBusy => _mostWaiting > 0 || _peak > _limit / 2;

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

        if (_longestNeedlessWait > MaxSamplesOfNeedlessWait)
        {
            yield return $"{proxy.Process.Name} let work wait for {_longestNeedlessWait * Interval} with a third of its memory free";
        }
    }

    public override string ToString() => $"{proxy.Process.Name} {_peak >> 20} MiB, {_mostWaiting} waiting";

    public async Task WatchAsync(Task workload)
    {
        while (await OutlastsIntervalAsync(workload) && !proxy.Process.HasExited)
        {
            var page = await proxy.Admin.GetStringAsync("/metrics");
            var (resident, waiting) = (proxy.Process.PrivateMemory(), Gauge(page, "konsul_proxy_buffer_waiting"));

            // Socket buffers are not resident in the process, but cgroup v2 counts them.
            var isShort = resident + Gauge(page, "konsul_proxy_buffer_used_bytes") > _limit * 2 / 3;
            _needlessWait = waiting > 0 && !isShort ? _needlessWait + 1 : 0;
            _longestNeedlessWait = Math.Max(_longestNeedlessWait, _needlessWait);
            _mostWaiting = Math.Max(_mostWaiting, waiting);
            _peak = Math.Max(_peak, resident);
        }
    }

    private static double Gauge(string page, string name) => page.Split('\n')
        .Where(line => line.StartsWith(name, StringComparison.Ordinal))
        .Sum(line => double.Parse(line[line.LastIndexOf(' ')..], CultureInfo.InvariantCulture));

    private static async Task<bool> OutlastsIntervalAsync(Task workload)
    {
        await Record.ExceptionAsync(() => workload.WaitAsync(Interval));
        return !workload.IsCompleted;
    }
}
