using Konsul.Mesh.Net;

namespace Konsul.Mesh.Raft.Host.Files;

internal sealed class DiskFileSystem : ILogFileSystem
{
    public void CreateDirectory(string path)
    {
        if (Directory.Exists(path))
        {
            return;
        }

        PrivateFiles.CreateDirectory(path);
        if (Path.GetDirectoryName(Path.GetFullPath(path)) is { Length: > 0 } parent)
        {
            PrivateFiles.SyncDirectory(parent);
        }
    }

    public IDisposable Lock(string path) => PrivateFiles.Lock(path);

    public IReadOnlyList<string> List(string directory) =>
        [.. Directory.EnumerateFiles(directory).Select(f => Path.GetFileName(f)!).Order(StringComparer.Ordinal)];

    public ILogFile Create(string path)
    {
        // File.OpenHandle cannot set the mode of a new file.
        PrivateFiles.Create(path, bufferSize: 0).Dispose();
        return Open(path);
    }

    public ILogFile Open(string path) => Platform.IsLinux ? new PosixFile(path) : new PortableFile(path);

    public void Rename(string from, string to) => File.Move(from, to, overwrite: true);

    public void Delete(string path) => File.Delete(path);

    public void SyncDirectory(string path) => PrivateFiles.SyncDirectory(path);
}
