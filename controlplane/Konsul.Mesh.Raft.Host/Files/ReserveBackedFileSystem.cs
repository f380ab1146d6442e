namespace Konsul.Mesh.Raft.Host.Files;

/// <summary>
/// Repeats a write that finds the disk full, for as long as a <see cref="DiskReserve"/> gives up space. Preallocation gets none, because
/// it asks for more than is needed.
/// </summary>
/// <param name="tryRelease">Frees about so many bytes; false if there are none left.</param>
internal sealed class ReserveBackedFileSystem(ILogFileSystem files, Func<long, bool> tryRelease) : ILogFileSystem
{
    public void CreateDirectory(string path) => files.CreateDirectory(path);

    public IDisposable Lock(string path) => files.Lock(path);

    public IReadOnlyList<string> List(string directory) => files.List(directory);

    public ILogFile Create(string path)
    {
        ILogFile? file = null;
        Retry(() => file = files.Create(path));
        return new BackedFile(file!, tryRelease);
    }

    public ILogFile Open(string path) => new BackedFile(files.Open(path), tryRelease);

    public void Rename(string from, string to) => Retry(() => files.Rename(from, to));

    public void Delete(string path) => files.Delete(path);

    public void SyncDirectory(string path) => files.SyncDirectory(path);

    /// <summary>For a change of names, which may need a block.</summary>
    private void Retry(Action change)
    {
        while (true)
        {
            try
            {
                change();
                return;
            }
            catch (IOException e) when (e.IsDiskFull())
            {
                if (!tryRelease(1))
                {
                    throw;
                }
            }
        }
    }

    private sealed class BackedFile(ILogFile file, Func<long, bool> tryRelease) : ILogFile
    {
        public long Length => file.Length;

        public void Preallocate(long length) => file.Preallocate(length);

        public void Truncate(long length) => file.Truncate(length);

        public int Read(long offset, Span<byte> into) => file.Read(offset, into);

        public int Write(long offset, ReadOnlySpan<byte> bytes)
        {
            while (true)
            {
                try
                {
                    return file.Write(offset, bytes);
                }
                catch (IOException e) when (e.IsDiskFull())
                {
                    if (!tryRelease(bytes.Length))
                    {
                        throw;
                    }
                }
            }
        }

        public void Sync() => file.Sync();

        public void DropCache() => file.DropCache();

        public void Dispose() => file.Dispose();
    }
}
