using System.Diagnostics.CodeAnalysis;

namespace Konsul.Mesh.Net;

/// <summary>Renames a file over one that other processes read.</summary>
public static class FileReplacement
{
    private const int WindowsAttempts = 50;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    /// <summary>Windows refuses the rename while anyone has the old file open, so there it is retried for about a second.</summary>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "No event tells that another process has closed a file.")]
    public static void Move(string from, string to)
    {
        var attempts = Platform.IsUnix ? 1 : WindowsAttempts;
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                File.Move(from, to, overwrite: true);
                return;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException && attempt < attempts)
            {
                Thread.Sleep(Pause);
            }
        }
    }
}
