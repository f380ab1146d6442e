using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>
/// A pipe through which splice(2) moves data between two sockets without copying it. Pipes are pooled for the whole process and limited in
/// number; a relay that gets none copies instead. Results below 0 are errors (errno, negative).
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed partial class SplicePipe
{
    private const int Capacity = 1024 * 1024;
    private const int MaxIdle = 8;

    /// <summary>O_NONBLOCK | O_CLOEXEC.</summary>
    private const int PipeFlags = 0x800 | 0x80000;

    /// <summary>SPLICE_F_MOVE | SPLICE_F_NONBLOCK.</summary>
    private const uint SpliceFlags = 1 | 2;
    private const int SetPipeSize = 1031;
    private const int OpenFilesLimit = 7;

    private static readonly Stack<SplicePipe> Idle = new();
    private static int _limit = InitialLimit();
    private static int _open;
    private readonly int _readEnd;
    private readonly int _writeEnd;

    private SplicePipe(int readEnd, int writeEnd) => (_readEnd, _writeEnd) = (readEnd, writeEnd);

    /// <summary>The bytes in it.</summary>
    public int Count { get; private set; }

    public static SplicePipe? TryRent()
    {
        lock (Idle)
        {
            if (!Idle.TryPop(out var pipe) && _open < _limit)
            {
                pipe = TryCreate();
            }

            return pipe;
        }
    }

    /// <summary>Data that is still in it is discarded.</summary>
    public void Return()
    {
        lock (Idle)
        {
            if (Count == 0 && Idle.Count < Math.Min(MaxIdle, _limit))
            {
                Idle.Push(this);
                return;
            }

            _open--;
        }

        Close();
    }

    /// <returns>Like recv(2), except that it reports a sandbox's refusal as <see cref="Libc.Again"/> and turns splicing off.</returns>
    public int Fill(SafeHandle socket)
    {
        var count = Result(SpliceIn(socket, 0, _writeEnd, 0, Capacity, SpliceFlags));

        // EPERM, EINVAL, ENOSYS and EOPNOTSUPP.
        if (count is -1 or -22 or -38 or -95)
        {
            lock (Idle)
            {
                _limit = 0;
            }

            return -Libc.Again;
        }

        Count = Math.Max(count, 0);
        return count;
    }

    /// <returns>0 once it is empty.</returns>
    public int Drain(SafeHandle socket)
    {
        while (Count > 0)
        {
            var count = Result(SpliceOut(_readEnd, 0, socket, 0, (nuint)Count, SpliceFlags));
            if (count < 0)
            {
                return count;
            }

            Count -= count;
        }

        return 0;
    }

    /// <summary>At most a thirty-second of the descriptors, which fits into the reserve that listeners leave.</summary>
    private static int InitialLimit()
    {
        Span<ulong> softAndHard = stackalloc ulong[2];
        return GetLimit(OpenFilesLimit, softAndHard) == 0 ? (int)Math.Min(16, softAndHard[0] / 64) : 0;
    }

    private static SplicePipe? TryCreate()
    {
        Span<int> ends = stackalloc int[2];
        if (CreatePipe(ends, PipeFlags) != 0)
        {
            return null;
        }

        var pipe = new SplicePipe(ends[0], ends[1]);
        if (Control(ends[0], SetPipeSize, Capacity) < 0)
        {
            // The user's quota (fs.pipe-user-pages-soft) is used up, and a small pipe is slower than copying.
            _limit = _open;
            pipe.Close();
            return null;
        }

        _open++;
        return pipe;
    }

    private static int Result(nint result) => result >= 0 ? (int)result : -Marshal.GetLastPInvokeError();

    private void Close()
    {
        Count = 0;
        _ = Libc.Close(_readEnd);
        _ = Libc.Close(_writeEnd);
    }

    [LibraryImport("libc", EntryPoint = "pipe2")]
    private static partial int CreatePipe(Span<int> ends, int flags);

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int Control(int descriptor, int command, nint argument);

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, Span<ulong> limits);

    [LibraryImport("libc", EntryPoint = "splice", SetLastError = true)]
    private static partial nint SpliceIn(SafeHandle socket, nint socketOffset, int pipe, nint pipeOffset, nuint length, uint flags);

    [LibraryImport("libc", EntryPoint = "splice", SetLastError = true)]
    private static partial nint SpliceOut(int pipe, nint pipeOffset, SafeHandle socket, nint socketOffset, nuint length, uint flags);
}
