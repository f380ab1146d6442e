using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Transport.Paging;

/// <summary>
/// Replaces private memory with a copy-on-write mapping of a file that has the same content. The kernel can then evict the pages that are
/// not in use, even without swap. The file has no name, so no other process opens it, and it ends with this process.
/// </summary>
[SupportedOSPlatform("linux")]
public static unsafe partial class FileBackedMemory
{
    private const int ReadAndWrite = 1 | 2;
    private const int Private = 2;
    private const int NoReadAhead = 1;

    /// <summary>MREMAP_MAYMOVE | MREMAP_FIXED.</summary>
    private const int MoveToAddress = 1 | 2;

    private const nint Failed = -1;

    private static int PageSize => Environment.SystemPageSize;

    /// <summary>Replaces the whole pages within a range. No other thread may write to them meanwhile.</summary>
    /// <exception cref="IOException">The file cannot be written or mapped. The memory is as it was.</exception>
    public static void Replace(nint address, nint length, string directory)
    {
        var start = (address + PageSize - 1) / PageSize * PageSize;
        var size = (address + length - start) / PageSize * PageSize;

        // Resolving an import at its first call would write to the runtime's data, which may be in the range.
        var move = (delegate* unmanaged<nint, nint, nint, int, nint, nint>)NativeLibrary.GetExport(
            NativeLibrary.GetMainProgramHandle(), "mremap");
        var copy = MapCopy(start, size, directory);

        // So may everything that this thread has done since it wrote the file. After a pass without differences, it only calls mremap.
        while (CopyChangedPages(start, copy, size) > 0)
        {
        }

        if (move(copy, size, size, MoveToAddress, start) == Failed)
        {
            var error = new Win32Exception(Marshal.GetLastSystemError());
            _ = Unmap(copy, size);
            throw new IOException($"mremap: {error.Message}");
        }
    }

    private static nint MapCopy(nint start, nint size, string directory)
    {
        var path = Path.Combine(directory, $"{Guid.NewGuid():N}.tmp");
        using var file = PrivateFiles.Create(path, bufferSize: 0);
        File.Delete(path);

        // A larger write would give the page cache large folios, which the kernel evicts only as a whole.
        for (nint offset = 0; offset < size; offset += PageSize)
        {
            file.Write(PageAt(start + offset));
        }

        file.Flush(flushToDisk: true);
        var copy = Map(0, size, ReadAndWrite, Private, file.SafeFileHandle, 0);
        if (copy == Failed)
        {
            throw new IOException($"mmap: {Marshal.GetLastPInvokeErrorMessage()}");
        }

        _ = Advise(copy, size, NoReadAhead);
        return copy;
    }

    private static int CopyChangedPages(nint source, nint target, nint size)
    {
        var changed = 0;
        for (nint offset = 0; offset < size; offset += PageSize)
        {
            if (!PageAt(source + offset).SequenceEqual(PageAt(target + offset)))
            {
                PageAt(source + offset).CopyTo(PageAt(target + offset));
                changed++;
            }
        }

        return changed;
    }

    private static Span<byte> PageAt(nint address) => new((void*)address, PageSize);

    [LibraryImport("libc", EntryPoint = "mmap", SetLastError = true)]
    private static partial nint Map(nint address, nint length, int protection, int flags, SafeHandle file, nint offset);

    [LibraryImport("libc", EntryPoint = "munmap")]
    private static partial int Unmap(nint address, nint length);

    [LibraryImport("libc", EntryPoint = "madvise")]
    private static partial int Advise(nint address, nint length, int advice);
}
