using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Platforms;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Proxy.Sidecar.Options;

/// <summary>Rejects the options that need Linux.</summary>
internal static class PlatformOptions
{
    public static void Check(OptionValues values)
    {
        if (!Platform.IsLinux && FindLinuxOption(values) is { } name)
        {
            throw values.Invalid(name, $"is not supported on {Platform.Name}");
        }
    }

    /// <summary>Reads --verify-capture, which only the sidecar command has; null if it is off.</summary>
    public static string? CaptureHolder(OptionValues values) => values.Text(CaptureCheck.Option) switch
    {
        "off" => null,
        _ when !Platform.IsLinux => throw values.Invalid(CaptureCheck.Option, $"is not supported on {Platform.Name}"),
        var holder => holder,
    };

    private static string? FindLinuxOption(OptionValues values)
    {
        if (values.TextOrNull("hot-restart") is not null)
            return "hot-restart";
        if (values.IntegerOrNull("event-loops") > 0)
            return "event-loops";
        return values.Flag("pin-event-loops") ? "pin-event-loops" : null;
    }
}
