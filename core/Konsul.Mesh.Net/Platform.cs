using System.Runtime.Versioning;

namespace Konsul.Mesh.Net;

/// <summary>
/// The operating system whose code paths this process takes. That is the real one, unless a test on Linux names another in
/// <see cref="EmulationVariable"/>. Emulation only gives up features: file modes, for example, follow the real system.
/// </summary>
public static class Platform
{
    public const string EmulationVariable = "KONSUL_EMULATE_PLATFORM";

    private const string Linux = "Linux";
    private const string MacOS = "macOS";
    private const string Windows = "Windows";

    /// <summary>Windows Server 2022, the first build whose Schannel enables TLS 1.3.</summary>
    private const int FirstWindowsBuildWithTls13 = 20348;

    private static readonly string? Emulated =
        OperatingSystem.IsLinux() ? ParseEmulation(Environment.GetEnvironmentVariable(EmulationVariable)) : null;

    /// <summary>For messages.</summary>
    public static string Name { get; } = Emulated ?? RealName();

    public static bool IsEmulated => Emulated is not null;

    [SupportedOSPlatformGuard("linux")]
    public static bool IsLinux { get; } = Name == Linux;

    /// <summary>False on Windows.</summary>
    [UnsupportedOSPlatformGuard("windows")]
    public static bool IsUnix { get; } = Name != Windows;

    /// <summary>Whether SslStream has TLS 1.3 for both ends. On macOS only clients have it, and only if the process opts in.</summary>
    public static bool HasTls13 { get; } = Name switch
    {
        Linux => true,
        Windows => IsEmulated || OperatingSystem.IsWindowsVersionAtLeast(10, 0, FirstWindowsBuildWithTls13),
        _ => false,
    };

    /// <summary>The longest path of a Unix socket, in bytes.</summary>
    public static int MaxSocketPathBytes => Name == MacOS ? 103 : 107;

    /// <returns>The name of the system that a value of <see cref="EmulationVariable"/> selects; null if it selects none.</returns>
    public static string? ParseEmulation(string? value) => value?.ToUpperInvariant() switch
    {
        "MACOS" => MacOS,
        "WINDOWS" => Windows,
        _ => null,
    };

    private static string RealName()
    {
        if (OperatingSystem.IsLinux())
            return Linux;
        if (OperatingSystem.IsWindows())
            return Windows;
        return OperatingSystem.IsMacOS() ? MacOS : "this system";
    }
}
