using System.Runtime.Versioning;

namespace Konsul.Mesh.Kubernetes.Cni;

/// <summary>Writes files that the container runtime may read or run at any moment.</summary>
[SupportedOSPlatform("linux")]
internal static class NodeFiles
{
    /// <summary>Replaces a file in one step. A runtime ignores the temporary file because of its extension.</summary>
    /// <param name="mayReplace">Asked at the last moment, when the new file is on the disk.</param>
    public static void Replace(string path, byte[] content, UnixFileMode mode, Func<bool>? mayReplace = null)
    {
        var temporary = path + ".konsul-tmp";
        try
        {
            using (var file = new FileStream(temporary, FileMode.Create, FileAccess.Write))
            {
                File.SetUnixFileMode(file.SafeFileHandle, mode);
                file.Write(content);
                file.Flush(flushToDisk: true);
            }

            if (mayReplace?.Invoke() != false)
                File.Move(temporary, path, overwrite: true);
        }
        finally
        {
            if (File.Exists(temporary))
                File.Delete(temporary);
        }
    }
}
