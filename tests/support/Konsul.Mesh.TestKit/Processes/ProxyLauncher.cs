using System.Collections.Concurrent;
using System.Diagnostics;

namespace Konsul.Mesh.TestKit.Processes;

/// <summary>Tells a real <c>konsul-proxy</c> its <see cref="ProxyLimits"/>.</summary>
/// <remarks>
/// The proxy learns its memory limit only from the files of its cgroup, and creating a cgroup needs root. It therefore starts in a mount
/// namespace of its own, where a tmpfs with those files covers <c>/sys/fs/cgroup</c>. A user other than root gets that through a user
/// namespace. The proxy then measures itself and keeps to the limit as in a pod, but the kernel does not kill it if it fails to. Tests of
/// that use a real cgroup.
/// </remarks>
public static class ProxyLauncher
{
    public const string Unavailable = "this machine allows no mount namespace, so proxies have no memory limit";

    private const string Cgroups = "/sys/fs/cgroup";

    private static readonly ConcurrentDictionary<string, Lazy<bool>> JitByProgram = new();
    private static readonly Lazy<Isolation?> Usable = new(FindIsolation);

    public static bool IsAvailable => Usable.Value is not null;

    /// <summary>Whether it is the build under test. Older releases and launchers with a cgroup of their own get no limits.</summary>
    public static bool IsProxyUnderTest(string program) =>
        Path.GetFileName(program) == "konsul-proxy" && Path.GetFullPath(program) == Path.Combine(Programs.Folder, "konsul-proxy");

    /// <summary>Only the runtime's host knows the variable, so this also sees through launchers and single-file programs.</summary>
    public static bool UsesJit(string program) => JitByProgram.GetOrAdd(program, _ => new Lazy<bool>(() =>
    {
        var (_, errors) = Run([program, "--version"], ("COREHOST_TRACE", "1"));
        return errors.Contains("hostfxr", StringComparison.Ordinal);
    })).Value;

    /// <returns>The file and the arguments that start the program under the limits, without changing its process ID.</returns>
    public static string[] Command(string program, IReadOnlyList<string> arguments, ProxyLimits limits) =>
        Setup(program, arguments, limits) is { } setup && Usable.Value is { } isolation
            ? isolation.Command(setup, [program, .. arguments])
            : [program, .. arguments];

    /// <returns>Shell commands for a new mount namespace, in which the program then starts; null if it gets no limits.</returns>
    internal static string? Setup(string program, IReadOnlyList<string> arguments, ProxyLimits limits)
    {
        if (limits.MebibytesFor(arguments) is not { } native)
        {
            return null;
        }

        var mebibytes = native + (UsesJit(program) ? ProxyLimits.JitMebibytes : 0);
        var memory = WriteLimit((long)mebibytes << 20);
        var loops = $"export KONSUL_EVENT_LOOPS=\"${{KONSUL_EVENT_LOOPS:-{ProxyLimits.SidecarEventLoops}}}\"";
        return arguments is ["sidecar", ..] ? $"{memory} && {loops}" : memory;
    }

    /// <summary>The runtime does not read these files. Its heap gets the limit that the proxy would give it in a cgroup.</summary>
    private static string WriteLimit(long bytes) => string.Join(
        " && ",
        $"{Programs.Find("mount")} -n -t tmpfs limits {Cgroups}",
        $"{Programs.Find("mkdir")} {Cgroups}/memory",
        $"echo {bytes} >{Cgroups}/memory/memory.limit_in_bytes",
        $"echo {bytes} >{Cgroups}/memory.max",
        $"export DOTNET_GCHeapHardLimit={2 * bytes:X}");

    private static Isolation? FindIsolation()
    {
        if (Programs.Find("unshare") is not { } unshare || Programs.Find("setpriv") is not { } setpriv || Programs.Find("mount") is null)
        {
            return null;
        }

        string[] mounts = [unshare, "--mount", "--propagation", "slave"];
        var isolation = Environment.IsPrivilegedProcess
            ? new Isolation(mounts, [])
            : new Isolation([.. mounts, "--map-current-user", "--keep-caps"], [setpriv, "--inh-caps=-all", "--ambient-caps=-all"]);
        var (exitCode, _) = Run(isolation.Command(WriteLimit(1), ["true"]));
        return exitCode == 0 ? isolation : null;
    }

    private static (int ExitCode, string Errors) Run(string[] command, params (string Name, string Value)[] environment)
    {
        var start = new ProcessStartInfo(command[0], command[1..]) { RedirectStandardOutput = true, RedirectStandardError = true };
        Array.ForEach(environment, variable => start.Environment[variable.Name] = variable.Value);
        using var process = Process.Start(start)!;
        var errors = process.StandardError.ReadToEnd();
        process.WaitForExit();
        return (process.ExitCode, errors);
    }

    /// <param name="Enter">Creates the namespaces.</param>
    /// <param name="DropPrivileges">Gives up what only the setup needs.</param>
    private sealed record Isolation(string[] Enter, string[] DropPrivileges)
    {
        public string[] Command(string setup, string[] program) =>
            [.. Enter, "/bin/sh", "-c", $"{setup} && exec \"$@\"", "sh", .. DropPrivileges, .. program];
    }
}
