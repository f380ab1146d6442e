using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>RssAnon on Linux (proc_pid_statm(5)), which has OpenSSL's memory as well as the collector's; elsewhere the working set.</summary>
public sealed unsafe class ProcessMemory : IProcessMemory
{
    private const string StatisticsPath = "/proc/self/statm";

    /// <summary>Kept open: it is needed most when no descriptor is free.</summary>
    private readonly SafeFileHandle? _statistics = File.Exists(StatisticsPath) ? File.OpenHandle(StatisticsPath) : null;

    private ProcessMemory()
    {
    }

    public static ProcessMemory Instance { get; } = new();

    public long PrivateBytes()
    {
        if (_statistics is null)
        {
            return Environment.WorkingSet;
        }

        Span<byte> line = stackalloc byte[256];
        var pages = Encoding.ASCII.GetString(line[..RandomAccess.Read(_statistics, line, 0)]).Split(' ');
        var (resident, shared) = (long.Parse(pages[1], CultureInfo.InvariantCulture), long.Parse(pages[2], CultureInfo.InvariantCulture));
        return (resident - shared) * Environment.SystemPageSize;
    }

    public void ReleaseUnused()
    {
        // Twice: what a finalizer lets go of, as with certificates and TLS, is free only after it.
        GC.Collect();
        GC.WaitForPendingFinalizers();
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);

        // glibc keeps what OpenSSL has freed.
        if (NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "malloc_trim", out var trim))
        {
            _ = ((delegate* unmanaged<nuint, int>)trim)(0);
        }
    }
}
