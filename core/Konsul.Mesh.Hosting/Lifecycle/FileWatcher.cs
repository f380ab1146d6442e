using System.Security.Cryptography;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Hosting.Lifecycle;

/// <summary>Polls a file for changes. Compares content, not timestamps, because mounted files change through a parent symlink.</summary>
public sealed class FileWatcher : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly string _path;
    private readonly Action _changed;
    private readonly ITimer _timer;
    private byte[] _seen;

    /// <param name="path">Need not exist.</param>
    /// <param name="changed">Called once for each new content, not while the file is missing or cannot be read.</param>
    public FileWatcher(string path, Action changed, TimeProvider time)
    {
        (_path, _changed) = (path, changed);
        _seen = Read() ?? [];
        _timer = time.OnSharedTick().CreateTimer(_ => Check(), null, PollInterval, Timeout.InfiniteTimeSpan);
    }

    public void Dispose() => _timer.Dispose();

    private void Check()
    {
        if (Read() is { } now && !now.AsSpan().SequenceEqual(_seen))
        {
            _seen = now;
            _changed();
        }

        _timer.Change(PollInterval, Timeout.InfiniteTimeSpan);
    }

    private byte[]? Read()
    {
        try
        {
            // On Windows a reader that shares less would make the editor's save fail.
            using var file = new FileStream(_path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            return SHA256.HashData(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
