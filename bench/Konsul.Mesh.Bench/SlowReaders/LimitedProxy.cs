using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.SlowReaders;

/// <summary>A proxy in a memory cgroup of its own.</summary>
internal sealed class LimitedProxy(MemoryCgroup cgroup, KonsulSidecar proxy, long budgetBytes) : IAsyncDisposable
{
    private long _peakBytes;
    private long _peakSocketBytes;

    public ProgramProcess Process => proxy.Process;

    /// <param name="start">Starts the konsul-proxy of the given folder.</param>
    public static async Task<LimitedProxy> StartAsync(
        PartRun run, int? mebibytes, Func<string, Task<KonsulSidecar>> start, CancellationToken cancel)
    {
        var cgroup = new MemoryCgroup(run.Options.KonsulBin, run.Folder, mebibytes);
        KonsulSidecar? proxy = null;
        try
        {
            proxy = await start(cgroup.Bin);
            var metrics = await MetricsPage.ReadAsync(proxy.AdminPort, cancel);
            return new LimitedProxy(cgroup, proxy, (long)metrics.Sum("konsul_proxy_buffer_budget_bytes"));
        }
        catch
        {
            await (proxy?.Process.DisposeAsync() ?? ValueTask.CompletedTask);
            cgroup.Dispose();
            throw;
        }
    }

    public void Sample()
    {
        var (used, sockets) = cgroup.ReadUsage();
        _peakBytes = Math.Max(_peakBytes, used);
        _peakSocketBytes = Math.Max(_peakSocketBytes, sockets);
    }

    public async Task<ProxyUsage> ReadUsageAsync(CancellationToken cancel) => new()
    {
        LimitBytes = cgroup.LimitBytes,
        BudgetBytes = budgetBytes,
        PeakBytes = _peakBytes,
        KernelPeakBytes = cgroup.PeakBytes,
        PeakSocketBytes = _peakSocketBytes,
        LimitHits = cgroup.LimitHits,
        OomKills = cgroup.OomKills,
        ExitCode = Process.HasExited ? Process.ExitCode : null,
        CpuSeconds = Process.HasExited ? 0 : ProcStat.CpuMicroseconds(Process.Id) / 1e6,
        ShedCount = Process.HasExited ? 0 : await CountShedAsync(cancel),
    };

    public async ValueTask DisposeAsync()
    {
        await Process.DisposeAsync();
        cgroup.Dispose();
    }

    private async Task<int> CountShedAsync(CancellationToken cancel)
    {
        var metrics = await MetricsPage.ReadAsync(proxy.AdminPort, cancel);
        return (int)(metrics.Sum("konsul_proxy_buffer_resets_total") + metrics.Sum("konsul_proxy_bounds_reached_total"));
    }
}
