namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>
/// The server's data, for as long as the app host runs. A server that is restarted from the dashboard must keep its CA, or the running
/// members would no longer trust it.
///
/// An IDE's stop button kills the app host, which then deletes nothing. So each app host locks a file in its directory, and deletes the
/// directories whose file is no longer locked.
/// </summary>
internal sealed class DataDirectory : IDisposable
{
    private const string Prefix = "konsul-aspire-";
    private const string LockFile = "app-host.lock";

    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory(Prefix);
    private readonly FileStream _lock;

    public DataDirectory()
    {
        _lock = OpenLock(_root, FileMode.CreateNew);

        // Other app hosts take only a file with content for abandoned, because creating and locking it are two steps on Unix.
        _lock.WriteByte(0);
        _lock.Flush();
        foreach (var directory in _root.Parent!.EnumerateDirectories($"{Prefix}*"))
        {
            DeleteIfAbandoned(directory);
        }
    }

    /// <summary>A subfolder, because the server keeps its key-encryption key beside it.</summary>
    public string DataPath => Path.Combine(_root.FullName, "data");

    public void Dispose()
    {
        _lock.Dispose();
        DeleteIfAbandoned(_root);
    }

    private static FileStream OpenLock(DirectoryInfo directory, FileMode mode) =>
        new(Path.Combine(directory.FullName, LockFile), mode, FileAccess.Write, FileShare.None);

    private static void DeleteIfAbandoned(DirectoryInfo directory)
    {
        try
        {
            if (directory.LinkTarget is null && directory.GetFiles(LockFile) is [{ Length: > 0 }])
            {
                OpenLock(directory, FileMode.Open).Dispose();
                directory.Delete(recursive: true);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It is in use, or belongs to another user.
        }
    }
}
