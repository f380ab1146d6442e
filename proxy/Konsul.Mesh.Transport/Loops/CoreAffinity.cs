using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>Pins each event loop to one of the process's cores (sched_setaffinity(2)), and keeps other threads unpinned.</summary>
[SupportedOSPlatform("linux")]
internal static partial class CoreAffinity
{
    /// <summary>cpu_set_t: a bit for each of 1,024 cores.</summary>
    private const int SetBytes = 128;
    private static readonly ConcurrentDictionary<int, bool> Pinned = new();

    private static int CurrentThread => (int)Libc.Call(RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 186 : 178, 0, 0, 0, 0);

    /// <summary>The numbers of the cores on which a thread may run; none when it has ended.</summary>
    /// <param name="thread">The kernel thread ID; 0 for the calling thread.</param>
    public static int[] CoresOf(int thread)
    {
        var set = new byte[SetBytes];
        return Get(thread, SetBytes, set) < 0 ? [] : [.. Enumerable.Range(0, SetBytes * 8).Where(core => (set[core / 8] & (1 << (core % 8))) != 0)];
    }

    /// <summary>Pins the calling thread.</summary>
    /// <param name="index">An index into the process's cores; wraps around.</param>
    /// <returns>False when the system does not allow it.</returns>
    public static bool TryPin(int index)
    {
        Pinned[CurrentThread] = true;
        return CoresOf(Environment.ProcessId) is { Length: > 0 } cores && TryAllow(0, [cores[index % cores.Length]]);
    }

    /// <summary>A thread inherits the cores of the one that starts it, and a loop that queues work may start one for the thread pool.</summary>
    public static void FreeOtherThreads()
    {
        var cores = CoresOf(Environment.ProcessId);
        try
        {
            var threads = Directory.EnumerateDirectories("/proc/self/task").Select(path => int.Parse(Path.GetFileName(path), CultureInfo.InvariantCulture));
            foreach (var thread in threads.Where(t => CoresOf(t).Length == 1 && !Pinned.ContainsKey(t)))
            {
                _ = TryAllow(thread, cores);
            }
        }
        catch (IOException)
        {
            // Out of descriptors. The next call tries again.
        }
    }

    /// <summary>Lets a thread run on these cores only.</summary>
    public static bool TryAllow(int thread, int[] cores)
    {
        var set = new byte[SetBytes];
        foreach (var core in cores)
        {
            set[core / 8] |= (byte)(1 << (core % 8));
        }

        return Set(thread, SetBytes, set) == 0;
    }

    [LibraryImport("libc", EntryPoint = "sched_getaffinity")]
    private static partial int Get(int thread, nint length, Span<byte> set);

    [LibraryImport("libc", EntryPoint = "sched_setaffinity")]
    private static partial int Set(int thread, nint length, ReadOnlySpan<byte> set);
}
