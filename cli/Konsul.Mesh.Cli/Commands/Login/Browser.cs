using System.ComponentModel;
using System.Diagnostics;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Cli.Commands.Login;

/// <summary>Opens an address with the program in <c>BROWSER</c>, or else with the desktop's browser.</summary>
internal sealed class Browser(CliEnvironment environment)
{
    /// <summary>The browser outlives konsulctl, so it must hold neither its terminal nor its pipes. The arguments stay data.</summary>
    private const string Detached = """exec "$0" "$1" </dev/null >/dev/null 2>&1""";

    /// <returns>False if there is nothing to open it with. True does not promise that a window appears.</returns>
    public bool TryOpen(Uri address)
    {
        if (CommandFor(address.AbsoluteUri) is not { } command)
            return false;
        try
        {
            Process.Start(command)?.Dispose();
            return true;
        }
        catch (Win32Exception)
        {
            return false;
        }
    }

    private ProcessStartInfo? CommandFor(string address)
    {
        var chosen = environment.Variable("BROWSER");
        if (!Platform.IsUnix)
            return chosen is null ? new(address) { UseShellExecute = true } : new(chosen, [address]);
        return (chosen ?? DesktopOpener()) is { } program ? new("/bin/sh", ["-c", Detached, program, address]) : null;
    }

    /// <summary>Without a display, xdg-open would start a text browser.</summary>
    private string? DesktopOpener()
    {
        if (!Platform.IsLinux)
            return "open";
        return environment.Variable("DISPLAY", "WAYLAND_DISPLAY") is null ? null : "xdg-open";
    }
}
