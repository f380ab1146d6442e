using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Konsul.Mesh.Net;

/// <summary>
/// Keeps one listener's clients from using up the process's file descriptors: the runtime aborts when it cannot start a thread, and
/// never retries an assembly that failed to load. POSIX hands out the lowest free descriptor, so the number of an accepted socket
/// tells how many are in use without counting them. Not thread-safe: one per accept loop.
/// </summary>
/// <param name="limit">The soft RLIMIT_NOFILE.</param>
public sealed partial class DescriptorGuard(long limit)
{
    private readonly long _reserve = Math.Min(limit / 4, 1024);
    private readonly List<SafeHandle> _inReserve = [];

    public DescriptorGuard()
        : this(ProcessLimit())
    {
    }

    /// <summary>
    /// False when the connection must be closed. Half of the reserve is never given to clients. Each listener gets a small share of
    /// the other half, so that a flood on one port leaves probes and operators a way in on the others.
    /// </summary>
    public bool Admits(SafeHandle accepted)
    {
        var free = limit - accepted.DangerousGetHandle();
        if (free > _reserve)
            return true;
        _inReserve.RemoveAll(static handle => handle.IsClosed);
        if (free <= _reserve / 2 || _inReserve.Count >= _reserve / 10)
            return false;
        _inReserve.Add(accepted);
        return true;
    }

    private static long ProcessLimit()
    {
        Span<ulong> softAndHard = stackalloc ulong[2];
        var noFile = OperatingSystem.IsLinux() ? 7 : 8;
        return !Platform.IsUnix || GetRLimit(noFile, softAndHard) != 0 ? long.MaxValue : long.CreateSaturating(softAndHard[0]);
    }

    [UnsupportedOSPlatform("windows")]
    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetRLimit(int resource, Span<ulong> limits);
}
