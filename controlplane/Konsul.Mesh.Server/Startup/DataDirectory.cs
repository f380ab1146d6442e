using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Features.Keys;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Startup;

/// <summary>Creates the data directory, and makes private what earlier releases or a volume mount left accessible.</summary>
internal static class DataDirectory
{
    private const string LostAndFound = "lost+found";
    private const UnixFileMode GroupAndOthers = (UnixFileMode)0b000_111_111;
    private static readonly string[] OwnNames =
        ["raft", "raft.id", "raft.peers", "raft.founding", "etcd", "declared", "fenced", "acl-bootstrap-reset"];

    /// <summary>A mode that cannot be changed, as on a Kubernetes volume's root, is logged and does not stop the server.</summary>
    /// <param name="kekFile">May be inside it without making it a shared directory.</param>
    public static void Prepare(string path, string kekFile, ILogger log)
    {
        PrivateFiles.CreateDirectory(path);
        if (OperatingSystem.IsWindows())
            return;
        var root = new DirectoryInfo(path);
        var entries = root.GetFileSystemInfos().ToLookup(e => OwnNames.Any(name => e.Name == name || e.Name == name + ".new"));
        foreach (var entry in entries[true])
            RestrictTree(entry, log);

        if ((root.UnixFileMode & GroupAndOthers) == 0)
            return;
        var isShared = root.UnixFileMode.HasFlag(UnixFileMode.StickyBit)
            || entries[false].Any(e => e.Name != LostAndFound && e.FullName != kekFile && e.FullName != kekFile + KeyFile.KeyringSuffix);
        if ((isShared ? "it is shared with other files" : Restrict(root)) is { } reason)
            log.LogInformation("Leaving the mode of {Path} unchanged ({Reason}); the server's files in it are private", path, reason);
    }

    private static void RestrictTree(FileSystemInfo entry, ILogger log)
    {
        if (Restrict(entry) is { } reason)
            log.LogWarning("{Path} is accessible to other users, and its mode cannot be changed: {Reason}", entry.FullName, reason);
        if (entry is not DirectoryInfo directory)
            return;
        foreach (var child in directory.GetFileSystemInfos().Where(e => e.LinkTarget is null && e.Name != LostAndFound))
            RestrictTree(child, log);
    }

    /// <returns>The error, or null.</returns>
    private static string? Restrict(FileSystemInfo entry)
    {
        try
        {
            if (!OperatingSystem.IsWindows() && entry.Exists && (entry.UnixFileMode & GroupAndOthers) != 0)
                entry.UnixFileMode &= ~GroupAndOthers;
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e.Message.TrimEnd('.');
        }
    }
}
