using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Net;

/// <summary>Creates files (0600) and directories (0700) for a server's data, which holds KV values and ACL tokens.</summary>
/// <remarks>On Windows they inherit the access list of their directory instead.</remarks>
public static class PrivateFiles
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Missing parents get the default mode; an existing directory keeps its own.</summary>
    public static void CreateDirectory(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(path);
            return;
        }

        Directory.CreateDirectory(path, OwnerOnly | UnixFileMode.UserExecute);
    }

    /// <summary>Creates or truncates a file.</summary>
    public static FileStream Create(string path, int bufferSize = 4096) => Open(path, FileMode.Create, FileShare.Read, bufferSize);

    /// <summary>Holds an exclusive advisory lock until disposed.</summary>
    /// <exception cref="IOException">Another process holds it.</exception>
    public static FileStream Lock(string path) => Open(path, FileMode.OpenOrCreate, FileShare.None, bufferSize: 0);

    /// <summary>Creates a file that only the handle can reach, and that a crash does not leave behind.</summary>
    public static SafeFileHandle CreateUnnamed(string directory)
    {
        var path = Path.Combine(directory, Path.GetRandomFileName());
        Open(path, FileMode.CreateNew, FileShare.None, bufferSize: 0).Dispose();
        try
        {
            return File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Delete);
        }
        finally
        {
            File.Delete(path);
        }
    }

    /// <summary>Replaces a file atomically and durably.</summary>
    public static void Replace(string path, Action<Stream> write)
    {
        var temporary = path + ".new";
        using (var file = Create(temporary))
        {
            write(file);
            file.Flush(flushToDisk: true);
        }

        File.Move(temporary, path, overwrite: true);
        SyncDirectoryOf(path);
    }

    /// <summary>Deletes a file durably.</summary>
    public static void Delete(string path)
    {
        File.Delete(path);
        SyncDirectoryOf(path);
    }

    public static void WriteLines(string path, IEnumerable<string> lines)
    {
        using var writer = new StreamWriter(Create(path));
        foreach (var line in lines)
        {
            writer.WriteLine(line);
        }
    }

    /// <summary>On Linux, makes the creations, renames and deletions in a directory durable. Elsewhere it does nothing.</summary>
    public static void SyncDirectory(string path)
    {
        if (Platform.IsLinux)
        {
            Posix.SyncDirectory(path);
        }
    }

    private static void SyncDirectoryOf(string path) => SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);

    private static FileStream Open(string path, FileMode mode, FileShare share, int bufferSize)
    {
        var options = new FileStreamOptions { Mode = mode, Access = FileAccess.ReadWrite, Share = share, BufferSize = bufferSize };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = OwnerOnly;
        }

        return new FileStream(path, options);
    }
}
