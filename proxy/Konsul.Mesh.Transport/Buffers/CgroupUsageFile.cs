using System.Buffers.Text;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>A cgroup's memory.stat. It stays open, because it is needed most when no descriptor is free.</summary>
public sealed class CgroupUsageFile : IDisposable
{
    private readonly SafeFileHandle _file;

    private CgroupUsageFile(SafeFileHandle file) => _file = file;

    /// <returns>Null if it cannot be read.</returns>
    public static CgroupUsageFile? TryOpen(CgroupMemory cgroup)
    {
        try
        {
            return new CgroupUsageFile(File.OpenHandle(Path.Join(cgroup.Folder, "memory.stat")));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <returns>The bytes that the kernel cannot reclaim: those of all processes, and those of its own that version 2 counts.</returns>
    public (long Processes, long Kernel) Read()
    {
        Span<byte> buffer = stackalloc byte[8 * 1024];
        var text = buffer[..RandomAccess.Read(_file, buffer, 0)];
        var isVersion1 = text.IndexOf("total_rss "u8) >= 0;
        if (isVersion1)
        {
            return (ValueOf(text, "\ntotal_rss "u8) + ValueOf(text, "\ntotal_shmem "u8), 0);
        }

        var processes = ValueOf(text, "anon "u8) + ValueOf(text, "\nshmem "u8);
        var sockets = ValueOf(text, "\nsock "u8) + ValueOf(text, "\nslab_unreclaimable "u8);
        var tables = ValueOf(text, "\nkernel_stack "u8) + ValueOf(text, "\npagetables "u8);
        return (processes, sockets + tables);
    }

    public void Dispose() => _file.Dispose();

    private static long ValueOf(ReadOnlySpan<byte> text, ReadOnlySpan<byte> label) =>
        text.IndexOf(label) is >= 0 and var at && Utf8Parser.TryParse(text[(at + label.Length)..], out long bytes, out _) ? bytes : 0;
}
