using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Raft.Host.Files;

/// <summary>A log file that needs only what .NET offers on every system.</summary>
internal sealed class PortableFile(string path) : ILogFile
{
    /// <summary>The log renames and deletes open files, which Windows allows only if every handle agrees.</summary>
    private const FileShare Sharing = FileShare.ReadWrite | FileShare.Delete;

    private readonly SafeFileHandle _handle = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, Sharing);

    public long Length => RandomAccess.GetLength(_handle);

    /// <summary>May reserve no space, so a full disk can show at a later write.</summary>
    public void Preallocate(long length)
    {
        if (length > Length)
        {
            RandomAccess.SetLength(_handle, length);
        }
    }

    public void Truncate(long length) => RandomAccess.SetLength(_handle, length);

    public int Read(long offset, Span<byte> into) => RandomAccess.Read(_handle, into, offset);

    public int Write(long offset, ReadOnlySpan<byte> bytes)
    {
        RandomAccess.Write(_handle, bytes, offset);
        return bytes.Length;
    }

    public void Sync() => RandomAccess.FlushToDisk(_handle);

    public void DropCache()
    {
        // .NET has no call for it, so recovery may read pages that a failed sync has left in the cache.
    }

    public void Dispose() => _handle.Dispose();
}
