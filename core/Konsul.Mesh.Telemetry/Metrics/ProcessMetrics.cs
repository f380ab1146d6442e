using System.Diagnostics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Metrics;

/// <summary><c>konsul_build_info</c> and the standard <c>process_*</c> metrics.</summary>
internal sealed class ProcessMetrics
{
    private const string Descriptors = "/proc/self/fd";

    private readonly Counter.Child _cpu;
    private readonly Gauge.Child _resident;
    private readonly Gauge.Child _threads;
    private readonly GaugeFamily _descriptors;

    public ProcessMetrics(MetricRegistry registry)
    {
        using var process = Process.GetCurrentProcess();
        registry.Gauge("konsul.build.info", "", "Always 1; the label holds the version.", "version").With(registry.Options.Version).Set(1);
        registry.Gauge("process.start.time", "s", "Start time of the process since the Unix epoch.").With()
            .Set((process.StartTime.ToUniversalTime() - DateTime.UnixEpoch).TotalSeconds);
        _cpu = registry.Counter("process.cpu", "s", "User and system CPU time of the process.").With();
        _resident = registry.Gauge("process.resident.memory", "By", "Resident memory of the process.").With();
        _threads = registry.Gauge("process.threads", "{thread}", "Operating system threads of the process.").With();
        _descriptors = registry.Gauge("process.open.fds", "{file}", "Open file descriptors of the process.");
    }

    public void Refresh()
    {
        using var process = Process.GetCurrentProcess();
        _cpu.IncTo(process.TotalProcessorTime.TotalSeconds);
        _resident.Set(process.WorkingSet64);
        _threads.Set(process.Threads.Count);
        if (Directory.Exists(Descriptors))
        {
            _descriptors.With().Set(Directory.EnumerateFileSystemEntries(Descriptors).Count());
        }
    }
}
