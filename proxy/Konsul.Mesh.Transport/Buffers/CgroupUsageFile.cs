using System.Buffers.Text;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>A cgroup's memory statistics. They stay open, because they are needed most when no descriptor is free.</summary>
public sealed class CgroupUsageFile : IDisposable
{
    private readonly SafeFileHandle _file;

    /// <summary>Only version 1 has it.</summary>
    private readonly SafeFileHandle? _kernelUsage;

    private CgroupUsageFile(SafeFileHandle file, SafeFileHandle? kernelUsage) => (_file, _kernelUsage) = (file, kernelUsage);

    /// <returns>Null if it cannot be read.</returns>
    public static CgroupUsageFile? TryOpen(CgroupMemory cgroup)
    {
        try
        {
            var kernelUsage = Path.Join(cgroup.Folder, "memory.kmem.usage_in_bytes");
            return new CgroupUsageFile(
                File.OpenHandle(Path.Join(cgroup.Folder, "memory.stat")), File.Exists(kernelUsage) ? File.OpenHandle(kernelUsage) : null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <param name="openSockets">Version 1 adds file caches to the kernel's usage, so only as much counts as these can explain.</param>
    /// <returns>The bytes that the kernel cannot reclaim: those of all processes, and its own.</returns>
    public (long Processes, long Kernel) Read(int openSockets)
    {
        Span<byte> buffer = stackalloc byte[8 * 1024];
        var text = buffer[..RandomAccess.Read(_file, buffer, 0)];
        var isVersion1 = text.IndexOf("total_rss "u8) >= 0;
        if (isVersion1)
        {
            var resident = ValueOf(text, "\ntotal_rss "u8) + ValueOf(text, "\ntotal_shmem "u8);
            var kernel = _kernelUsage is null ? 0 : ValueOf(buffer[..RandomAccess.Read(_kernelUsage, buffer, 0)], label: []);
            return (resident, Math.Min(kernel, (long)openSockets * BufferBudget.SocketCost));
        }

        var processes = ValueOf(text, "anon "u8) + ValueOf(text, "\nshmem "u8);
        var sockets = ValueOf(text, "\nsock "u8) + ValueOf(text, "\nslab_unreclaimable "u8);
        var tables = ValueOf(text, "\nkernel_stack "u8) + ValueOf(text, "\npagetables "u8);
        return (processes, sockets + tables);
    }

    public void Dispose()
    {
        _file.Dispose();
        _kernelUsage?.Dispose();
    }

    private static long ValueOf(ReadOnlySpan<byte> text, ReadOnlySpan<byte> label) =>
        text.IndexOf(label) is >= 0 and var at && Utf8Parser.TryParse(text[(at + label.Length)..], out long bytes, out _) ? bytes : 0;
}
