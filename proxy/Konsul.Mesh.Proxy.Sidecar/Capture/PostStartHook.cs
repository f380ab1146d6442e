using Konsul.Mesh.Proxy.Sidecar.Options;

namespace Konsul.Mesh.Proxy.Sidecar.Capture;

/// <summary>Finds <c>konsul-proxy wait</c> among the processes of this container.</summary>
internal static class PostStartHook
{
    public static bool IsRunning() => Directory.EnumerateDirectories("/proc").Any(IsHook);

    private static bool IsHook(string process)
    {
        if (!char.IsAsciiDigit(Path.GetFileName(process)[0]))
            return false;
        try
        {
            var arguments = File.ReadAllText(Path.Combine(process, "cmdline")).Split('\0');
            return arguments is [var program, WaitOptions.Verb, ..] && Path.GetFileName(program) == "konsul-proxy";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It has just ended.
            return false;
        }
    }
}
