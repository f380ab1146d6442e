using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy;

/// <summary>Makes --cache-dir private to the proxy's user, including what an earlier release created.</summary>
internal static class CacheDirectory
{
    private const UnixFileMode PrivateFile = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    public static void Protect(string path, ILogger log)
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        try
        {
            var directory = Directory.CreateDirectory(path, PrivateFile | UnixFileMode.UserExecute);

            // Identity files are left alone: one that others could read must be discarded, not repaired.
            foreach (var file in directory.EnumerateFiles("resources.bin*").Concat(directory.EnumerateFiles("server-roots.pem*")))
            {
                file.UnixFileMode = PrivateFile;
            }

            // The sticky bit marks a shared directory such as /tmp.
            if (!directory.UnixFileMode.HasFlag(UnixFileMode.StickyBit))
            {
                directory.UnixFileMode = PrivateFile | UnixFileMode.UserExecute;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Normal for the root of a Kubernetes volume, which belongs to another user. The files are private regardless.
            log.LogInformation("Cannot restrict the permissions of {Directory}: {Reason}", path, e.Message);
        }
    }
}
