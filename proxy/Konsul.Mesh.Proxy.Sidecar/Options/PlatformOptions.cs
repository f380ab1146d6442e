using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Proxy.Sidecar.Options;

/// <summary>Rejects the options that need Linux.</summary>
internal static class PlatformOptions
{
    public static void Check(OptionValues values)
    {
        if (!Platform.IsLinux && FindLinuxOption(values) is { } name)
        {
            throw SidecarOptions.Usage($"option --{name} is not supported on {Platform.Name}");
        }
    }

    private static string? FindLinuxOption(OptionValues values)
    {
        if (values.TextOrNull("hot-restart") is not null)
            return "hot-restart";
        if (values.IntegerOrNull("event-loops") > 0)
            return "event-loops";
        return values.Flag("pin-event-loops") ? "pin-event-loops" : null;
    }
}
