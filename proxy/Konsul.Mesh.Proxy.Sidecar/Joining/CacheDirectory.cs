using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Text;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar.Joining;

/// <summary>Makes the proxy's files in --cache-dir private to its user, and the directory too unless it is shared.</summary>
internal static partial class CacheDirectory
{
    private const UnixFileMode PrivateFile = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    public static void Protect(string path, OptionSpelling spelling, ILogger log)
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        try
        {
            var directory = Directory.CreateDirectory(path, PrivateFile | UnixFileMode.UserExecute);

            // Identity files are left alone: one that others could read must be discarded, not repaired.
            foreach (var file in directory.EnumerateFiles().Where(f => ConfigFile().IsMatch(f.Name)))
            {
                file.UnixFileMode = PrivateFile;
            }

            var hasOtherFiles = directory.EnumerateFileSystemInfos()
                .Any(e => e.Name != "lost+found" && !ConfigFile().IsMatch(e.Name) && !IdentityFile().IsMatch(e.Name));

            // The sticky bit marks a shared directory such as /tmp.
            if (!hasOtherFiles && !directory.UnixFileMode.HasFlag(UnixFileMode.StickyBit))
            {
                directory.UnixFileMode = PrivateFile | UnixFileMode.UserExecute;
            }
            else if (hasOtherFiles && (directory.UnixFileMode & (UnixFileMode.GroupWrite | UnixFileMode.OtherWrite)) != 0)
            {
                log.LogWarning("Other users can write to {Directory}; give {Option} a directory of its own.", path, spelling["cache-dir"]);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Normal for the root of a Kubernetes volume, which belongs to another user. The files are private regardless.
            log.LogInformation("Cannot restrict the permissions of {Directory}: {Reason}", path, e.Message);
        }
    }

    [GeneratedRegex(@"^(resources\.bin|directory\.bin|server-roots\.pem)(\.new)?$")]
    private static partial Regex ConfigFile();

    [GeneratedRegex(@"^identity-[0-9a-f]{16}\.json")]
    private static partial Regex IdentityFile();
}
