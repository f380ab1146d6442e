using Konsul.Mesh.Raft.Host.Files;

namespace Konsul.Mesh.Raft.Host.Tests.Disk;

/// <summary>A real directory on a disk that has a capacity, or that takes no write at all while a test says so.</summary>
internal sealed class FullDisk : ILogFileSystem
{
    private const int NoSpace = 28;
    private readonly DiskFileSystem _real = new();
    private readonly Lock _lock = new();

    public volatile bool IsFull;

    /// <summary>The bytes that the files of a directory may have together.</summary>
    public long Capacity { get; set; } = long.MaxValue;

    public static long UsedIn(string directory) => new DirectoryInfo(directory).EnumerateFiles().Sum(f => f.Exists ? f.Length : 0);

    public void CreateDirectory(string path) => _real.CreateDirectory(path);

    public IDisposable Lock(string path) => _real.Lock(path);

    public IReadOnlyList<string> List(string directory) => _real.List(directory);

    public ILogFile Create(string path) => new File(this, path, _real.Create(path));

    public ILogFile Open(string path) => new File(this, path, _real.Open(path));

    public void Rename(string from, string to) => _real.Rename(from, to);

    public void Delete(string path) => _real.Delete(path);

    public void SyncDirectory(string path) => _real.SyncDirectory(path);

    private void Check(string path, long growth)
    {
        if (IsFull || (growth > 0 && Capacity < long.MaxValue && UsedIn(Path.GetDirectoryName(path)!) + growth > Capacity))
        {
            throw new IOException("No space left on device", NoSpace);
        }
    }

    private sealed class File(FullDisk disk, string path, ILogFile real) : ILogFile
    {
        public long Length => real.Length;

        public void Preallocate(long length)
        {
            lock (disk._lock)
            {
                disk.Check(path, length - Length);
                real.Preallocate(length);
            }
        }

        public void Truncate(long length) => real.Truncate(length);

        public int Read(long offset, Span<byte> into) => real.Read(offset, into);

        public int Write(long offset, ReadOnlySpan<byte> bytes)
        {
            lock (disk._lock)
            {
                disk.Check(path, offset + bytes.Length - Length);
                return real.Write(offset, bytes);
            }
        }

        public void Sync() => real.Sync();

        public void DropCache() => real.DropCache();

        public void Dispose() => real.Dispose();
    }
}
