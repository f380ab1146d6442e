namespace Konsul.Mesh.Raft.Host.Files;

/// <summary>
/// Disk space that is set aside in a preallocated file, where no other program can take it. A write that finds the disk full shortens the
/// file and tries again. The file has no content, so it is never synced, and earlier releases ignore it. Thread-safe.
/// </summary>
/// <param name="unit">The least that is set aside or given up at a time.</param>
internal sealed class DiskReserve(ILogFileSystem files, string directory, long unit) : IDisposable
{
    private const string Name = "reserve";

    private readonly Lock _lock = new();
    private ILogFile? _file;
    private long _bytes;

    public long Bytes => Volatile.Read(ref _bytes);

    public long Unit => unit;

    /// <summary>Takes over the file of an earlier run.</summary>
    public void Open()
    {
        if (files.List(directory).Contains(Name, StringComparer.Ordinal))
        {
            _file = files.Open(Path.Combine(directory, Name));
            _bytes = _file.Length;
        }
    }

    /// <summary>Grows as far towards the size as the disk allows, in steps that halve whenever one does not fit.</summary>
    public void GrowTo(long bytes)
    {
        lock (_lock)
        {
            var step = bytes - _bytes;
            while (step >= unit)
            {
                step = TryGrowBy(step) ? Math.Min(step, bytes - _bytes) : step / 2;
            }
        }
    }

    public void ShrinkTo(long bytes)
    {
        lock (_lock)
        {
            if (bytes < _bytes)
            {
                _file!.Truncate(bytes);
                Volatile.Write(ref _bytes, bytes);
            }
        }
    }

    /// <summary>Gives space back to the disk, for a write that has just failed.</summary>
    /// <param name="keep">The reserve does not fall below this.</param>
    /// <returns>The bytes given up; 0 if it has none to give.</returns>
    public long Release(long bytes, long keep = 0)
    {
        lock (_lock)
        {
            var released = Math.Clamp(_bytes - keep, 0, Math.Max(bytes, unit));
            ShrinkTo(_bytes - released);
            return released;
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _file?.Dispose();

            // A snapshot's thread may outlive the storage, and finds nothing to release.
            _bytes = 0;
        }
    }

    private bool TryGrowBy(long bytes)
    {
        try
        {
            _file ??= files.Create(Path.Combine(directory, Name));
            _file.Preallocate(_bytes + bytes);
            Volatile.Write(ref _bytes, _bytes + bytes);
            return true;
        }
        catch (IOException e) when (e.IsDiskFull())
        {
            // Some file systems keep the part that did fit.
            _file?.Truncate(_bytes);
            return false;
        }
    }
}
