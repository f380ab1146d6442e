using System.Net;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>
/// The Linux calls that event loops use. Descriptors are passed as handles, so that none is closed and reused during a call. Errors are
/// returned as a negative errno.
/// </summary>
[SupportedOSPlatform("linux")]
internal static unsafe partial class Libc
{
    public const int Interrupted = 4;
    public const int Again = 11;
    public const int IsConnected = 106;
    public const int Refused = 111;
    public const int Already = 114;
    public const int InProgress = 115;
    public const int Canceled = 125;

    /// <summary>The size of struct sockaddr_storage.</summary>
    public const int MaxAddressSize = 128;

    /// <summary>MSG_DONTWAIT | MSG_NOSIGNAL.</summary>
    private const int NeverWait = 0x40 | 0x4000;
    private const int Peek = 2;
    private const int More = 0x8000;
    private const int DontNeed = 4;
    private const int ShutWrite = 1;
    private const int SolSocket = 1;
    private const int SoLinger = 13;

    /// <summary>SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC.</summary>
    private const int NewStream = 1 | 0x800 | 0x80000;
    private const int CloseOnExec = 0x80000;
    private const int GetFlags = 3;
    private const int SetFlags = 4;
    private const int NonBlocking = 0x800;
    private const int ThreadClock = 3;

    /// <summary>struct sched_attr, 8 bytes each.</summary>
    private const int SchedulingAttributes = 7;
    private const int SliceAt = 3;
    private const int OrdinaryPolicy = 0;

    /// <summary>Nanoseconds.</summary>
    private const int ShortestSlice = 100_000;

    public static int Receive(SafeHandle socket, Span<byte> buffer, bool peeks = false)
    {
        fixed (byte* start = buffer)
        {
            nint count;
            var flags = peeks ? NeverWait | Peek : NeverWait;
            while ((count = Receive(socket, start, (nuint)buffer.Length, flags)) < 0 && Marshal.GetLastPInvokeError() == Interrupted)
            {
            }

            return Result(count);
        }
    }

    /// <summary>With <paramref name="isCorked"/> (MSG_MORE), a partial segment waits for what follows.</summary>
    public static int Send(SafeHandle socket, ReadOnlySpan<byte> bytes, bool isCorked = false)
    {
        fixed (byte* start = bytes)
        {
            nint count;
            var flags = NeverWait | (isCorked ? More : 0);
            while ((count = Send(socket, start, (nuint)bytes.Length, flags)) < 0 && Marshal.GetLastPInvokeError() == Interrupted)
            {
            }

            return Result(count);
        }
    }

    /// <param name="listening">Non-blocking.</param>
    /// <param name="peer">Of <see cref="MaxAddressSize"/>; receives the client's address.</param>
    /// <returns>A non-blocking descriptor, which the caller owns.</returns>
    public static int Accept(SafeHandle listening, SocketAddress peer)
    {
        var length = peer.Size = MaxAddressSize;
        fixed (byte* start = peer.Buffer.Span)
        {
            var descriptor = Result(Accept(listening, start, &length, NonBlocking | CloseOnExec));
            peer.Size = length;
            return descriptor;
        }
    }

    /// <summary>poll(2) without waiting. Also true on errors, which the next call reports.</summary>
    public static bool IsReadable(SafeHandle socket)
    {
        // struct pollfd, asking for POLLIN. A descriptor that is closed meanwhile gives a wrong hint and no more.
        var request = stackalloc int[] { (int)socket.DangerousGetHandle(), (int)Readiness.Input };
        return Poll(request, 1, 0) != 0;
    }

    public static int GetLocalAddress(SafeHandle socket, SocketAddress address)
    {
        var length = address.Size;
        fixed (byte* start = address.Buffer.Span)
        {
            var result = GetName(socket, start, &length);
            address.Size = length;
            return result;
        }
    }

    public static int GetOption(SafeHandle socket, int level, int name, Span<byte> value)
    {
        var length = value.Length;
        return GetOption(socket, level, name, value, &length);
    }

    public static bool TrySetOption(SafeHandle socket, int level, int name, int value) =>
        SetOption(socket, level, name, &value, sizeof(int)) == 0;

    public static int ShutdownSend(SafeHandle socket) => Shutdown(socket, ShutWrite);

    public static void ResetOnClose(SafeHandle socket)
    {
        // struct linger: on, for 0 seconds.
        var linger = stackalloc int[] { 1, 0 };
        _ = SetOption(socket, SolSocket, SoLinger, linger, 2 * sizeof(int));
    }

    /// <summary>A descriptor that does not block.</summary>
    public static int NewSocket(int family) => Result(Socket(family, NewStream, 0));

    /// <param name="socket">Does not block.</param>
    /// <param name="address">struct sockaddr.</param>
    /// <returns>0 when it is connected. To be called again until then.</returns>
    public static int Connect(SafeHandle socket, ReadOnlySpan<byte> address)
    {
        fixed (byte* start = address)
        {
            return Result(Connect(socket, start, (uint)address.Length));
        }
    }

    public static void SetNonBlocking(SafeHandle socket) => _ = Control(socket, SetFlags, Control(socket, GetFlags, 0) | NonBlocking);

    /// <summary>Frees the pages that lie wholly within the memory. They read as zeros afterwards.</summary>
    public static void DiscardPages(Span<byte> memory)
    {
        fixed (byte* start = memory)
        {
            var mask = (nuint)Environment.SystemPageSize - 1;
            var (first, end) = (((nuint)start + mask) & ~mask, (nuint)(start + memory.Length) & ~mask);
            if (first < end)
            {
                _ = Advise(first, end - first, DontNeed);
            }
        }
    }

    /// <summary>The CPU time of the calling thread.</summary>
    public static TimeSpan ThreadTime()
    {
        var time = stackalloc long[2];
        return GetTime(ThreadClock, time) == 0 ? TimeSpan.FromSeconds(time[0]) + TimeSpan.FromTicks(time[1] / TimeSpan.NanosecondsPerTick) : default;
    }

    /// <summary>
    /// Requests short scheduler slices for the calling thread, which lowers its wake-up latency without raising its CPU share. Has no
    /// effect before Linux 6.12.
    /// </summary>
    /// <param name="isShort">False restores the system's default.</param>
    public static void SetShortSlices(bool isShort)
    {
        var (get, set) = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? (315, 314) : (275, 274);
        var attributes = stackalloc long[SchedulingAttributes];
        if (Call(get, 0, (nint)attributes, SchedulingAttributes * sizeof(long), 0) == 0 && *(uint*)((byte*)attributes + sizeof(uint)) == OrdinaryPolicy)
        {
            attributes[SliceAt] = isShort ? ShortestSlice : 0;
            _ = Call(set, 0, (nint)attributes, 0, 0);
        }
    }

    /// <summary>For system calls that libc does not wrap.</summary>
    [LibraryImport("libc", EntryPoint = "syscall")]
    public static partial nint Call(nint number, nint first, nint second, nint third, nint fourth);

    [LibraryImport("libc", EntryPoint = "close")]
    public static partial int Close(int descriptor);

    private static int Result(nint result) => result >= 0 ? (int)result : -Marshal.GetLastPInvokeError();

    [LibraryImport("libc", EntryPoint = "recv", SetLastError = true)]
    private static partial nint Receive(SafeHandle socket, byte* buffer, nuint length, int flags);

    [LibraryImport("libc", EntryPoint = "send", SetLastError = true)]
    private static partial nint Send(SafeHandle socket, byte* buffer, nuint length, int flags);

    [LibraryImport("libc", EntryPoint = "accept4", SetLastError = true)]
    private static partial int Accept(SafeHandle socket, void* address, void* length, int flags);

    [LibraryImport("libc", EntryPoint = "getsockname")]
    private static partial int GetName(SafeHandle socket, byte* address, int* length);

    [LibraryImport("libc", EntryPoint = "getsockopt")]
    private static partial int GetOption(SafeHandle socket, int level, int name, Span<byte> value, int* length);

    [LibraryImport("libc", EntryPoint = "setsockopt")]
    private static partial int SetOption(SafeHandle socket, int level, int name, void* value, int length);

    [LibraryImport("libc", EntryPoint = "madvise")]
    private static partial int Advise(nuint start, nuint length, int advice);

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(int* requests, nuint count, int milliseconds);

    [LibraryImport("libc", EntryPoint = "shutdown")]
    private static partial int Shutdown(SafeHandle socket, int how);

    [LibraryImport("libc", EntryPoint = "socket", SetLastError = true)]
    private static partial int Socket(int family, int type, int protocol);

    [LibraryImport("libc", EntryPoint = "connect", SetLastError = true)]
    private static partial int Connect(SafeHandle socket, byte* address, uint length);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(SafeHandle socket, int command, nint argument);

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int GetTime(int clock, long* time);
}
