using Konsul.Mesh.Raft.Host.Files;
using Konsul.Mesh.Raft.Host.Format;

namespace Konsul.Mesh.Raft.Host;

/// <summary>A log's directory and identity.</summary>
internal sealed record LogDirectory(ILogFileSystem Files, string Path, LogIdentity Identity, long SegmentBytes, TimeProvider Time)
{
    /// <summary>Marks files not yet renamed into place; they are deleted at the next start.</summary>
    public const string TemporarySuffix = ".tmp";

    /// <summary>Marks corrupt data kept for inspection.</summary>
    public const string BrokenSuffix = ".broken";

    /// <summary>How long each sync of a segment took.</summary>
    public Action<TimeSpan>? OnSync { get; init; }

    /// <summary>Generates segment salts; null uses the system's random number generator.</summary>
    public Func<ulong>? Salts { get; init; }

    /// <summary>Pays for small segments on a full disk; null without one.</summary>
    public DiskReserve? Reserve { get; init; }

    /// <summary>Whether recovery may read on two threads. Test file systems need a deterministic order.</summary>
    public bool IsConcurrent => Files is DiskFileSystem;

    public HostRules Rules { get; init; } = HostRules.All;

    public string FileOf(string name) => System.IO.Path.Combine(Path, name);

    /// <summary>The same directory, with writes that may use up the reserve.</summary>
    public LogDirectory BackedByReserve() =>
        Reserve is { } reserve ? this with { Files = new ReserveBackedFileSystem(Files, bytes => reserve.Release(bytes) > 0) } : this;

    public void Sync()
    {
        if (Rules.HasFlag(HostRules.SyncNames))
        {
            Files.SyncDirectory(Path);
        }
    }

    /// <exception cref="IOException">Another process holds it.</exception>
    public IDisposable Lock()
    {
        var path = FileOf("lock");
        try
        {
            return Files.Lock(path);
        }
        catch (IOException e)
        {
            throw new IOException($"Cannot lock {path}; another process may be using it: {e.Message}", e);
        }
    }

    public void RemoveUnfinished()
    {
        foreach (var name in Files.List(Path).Where(n => n.EndsWith(TemporarySuffix, StringComparison.Ordinal)))
        {
            Files.Delete(FileOf(name));
        }
    }
}
