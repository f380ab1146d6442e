using System.Buffers.Text;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Konsul.Mesh.Net;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>
/// RssAnon on Linux (proc_pid_statm(5)), which has OpenSSL's memory as well as the collector's; elsewhere the working set.
/// </summary>
/// <remarks>It forces collections, so only a program may create it, and only one.</remarks>
/// <param name="budget">The buffers of the whole process.</param>
public sealed unsafe class ProcessMemory(BufferBudget budget) : IProcessMemory
{
    private const string StatisticsPath = "/proc/self/statm";
    private const string StatusPath = "/proc/self/status";

    /// <summary>Kept open: it is needed most when no descriptor is free.</summary>
    private readonly SafeFileHandle? _statistics = TryOpen(StatisticsPath);

    private readonly SafeFileHandle? _status = TryOpen(StatusPath);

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

    public long SharedBytes()
    {
        var name = "RssShmem:"u8;
        Span<byte> text = stackalloc byte[4096];
        var at = _status is null ? -1 : text[..RandomAccess.Read(_status, text, 0)].IndexOf(name);
        return at >= 0 && Utf8Parser.TryParse(text[(at + name.Length)..].TrimStart("\t "u8), out long size, out _) ? size * 1024 : 0;
    }

    public void ReleaseUnused()
    {
        // Collect twice: memory released by finalizers, as for certificates and TLS, is freed only by the second pass.
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: true, compacting: false);
        GC.WaitForPendingFinalizers();
        if (HasRoomToCompact())
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        }

        // glibc keeps what OpenSSL has freed.
        if (Platform.IsLinux && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "malloc_trim", out var trim))
        {
            _ = ((delegate* unmanaged<nuint, int>)trim)(0);
        }
    }

    /// <summary>
    /// In a cgroup, the runtime throws once the heap has committed 3/4 of the limit. That counts the pages that free blocks have
    /// returned, so it could come before the proxy's own lines. A heap limit that the user has set stays.
    /// </summary>
    internal static void LiftHeapLimit(long memoryLimit)
    {
        if (GC.GetGCMemoryInfo().TotalAvailableMemoryBytes == memoryLimit * 3 / 4)
        {
            AppContext.SetData("GCHeapHardLimit", (ulong)(2 * memoryLimit));
            GC.RefreshMemoryLimit();
        }
    }

    private static SafeFileHandle? TryOpen(string path) => Platform.IsLinux && File.Exists(path) ? File.OpenHandle(path) : null;

    /// <summary>
    /// Compaction moves most objects within the pages that they have, and a part of them to fresh ones. The heap's own free space serves
    /// for that too. Only compaction returns that space, so a process that a burst has left near its limit would otherwise stay there.
    /// </summary>
    private bool HasRoomToCompact()
    {
        const int PinnedGeneration = 4;
        var heap = GC.GetGCMemoryInfo();
        var (movable, freeInHeap) = (0L, heap.TotalCommittedBytes - heap.HeapSizeBytes);
        foreach (var generation in heap.GenerationInfo[..PinnedGeneration])
        {
            movable += generation.SizeAfterBytes - generation.FragmentationAfterBytes;
            freeInHeap += generation.FragmentationAfterBytes;
        }

        var (used, room) = budget.Reading;
        var needed = Math.Min(movable / 2, budget.MemoryLimit / 12);
        return !budget.IsLimited || freeInHeap > movable || used + needed < room;
    }
}
