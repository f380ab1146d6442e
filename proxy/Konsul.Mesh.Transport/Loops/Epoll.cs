using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>A loop's edge-triggered epoll instance, with an eventfd to wake it.</summary>
[SupportedOSPlatform("linux")]
internal sealed unsafe partial class Epoll : IDisposable
{
    private const int MaxEvents = 512;
    private const int CloseOnExec = 0x80000;
    private const int NonBlocking = 0x800;
    private const int Add = 1;
    private const int Delete = 2;
    private const int Modify = 3;
    private const uint EdgeTriggered = 1u << 31;

    /// <summary>struct epoll_event is packed on x86-64 only.</summary>
    private static readonly int EventSize = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 12 : 16;
    private static readonly int KeyAt = EventSize - sizeof(ulong);
    private readonly SafeFileHandle _epoll = Own(Create(CloseOnExec));
    private readonly SafeFileHandle _alarm = Own(CreateEvent(0, CloseOnExec | NonBlocking));
    private readonly byte[] _events = GC.AllocateArray<byte>(MaxEvents * EventSize, pinned: true);

    public Epoll()
    {
        if (!TryWatch(_alarm, 0, Readiness.Input, isNew: true))
        {
            throw new Win32Exception(Marshal.GetLastPInvokeError());
        }
    }

    /// <param name="descriptor">
    /// Watched until <see cref="Forget"/>. Closing it is not enough if another process shares the descriptor.
    /// </param>
    /// <param name="key">Nonzero; reported with each event.</param>
    /// <param name="wanted">Errors and hang-ups are always reported.</param>
    /// <param name="isNew">False changes the events of a descriptor that is watched already.</param>
    /// <returns>False when the system's limit on watched descriptors is reached.</returns>
    public bool TryWatch(SafeHandle descriptor, ulong key, Readiness wanted, bool isNew)
    {
        var change = stackalloc byte[EventSize];
        *(uint*)change = (uint)wanted | EdgeTriggered;
        Marshal.WriteInt64((nint)(change + KeyAt), (long)key);
        return Control(_epoll, isNew ? Add : Modify, descriptor, change) == 0;
    }

    public void Forget(SafeHandle descriptor)
    {
        var ignored = stackalloc byte[EventSize];
        _ = Control(_epoll, Delete, descriptor, ignored);
    }

    /// <returns>The number of events.</returns>
    public int Wait(bool mayBlock)
    {
        fixed (byte* events = _events)
        {
            return Math.Max(Wait(_epoll, events, MaxEvents, mayBlock ? -1 : 0), 0);
        }
    }

    /// <returns>A key of 0 is the wake-up event.</returns>
    public (ulong Key, Readiness Readiness) this[int index]
    {
        get
        {
            var at = _events.AsSpan(index * EventSize, EventSize);
            return (MemoryMarshal.Read<ulong>(at[KeyAt..]), (Readiness)MemoryMarshal.Read<uint>(at));
        }
    }

    /// <summary>Ends a wait. The count of the event descriptor is never read: each write is an edge of its own.</summary>
    public void Wake()
    {
        var one = 1L;
        try
        {
            _ = Write(_alarm, &one, sizeof(long));
        }
        catch (ObjectDisposedException)
        {
            // The loop has stopped.
        }
    }

    public void Dispose()
    {
        _epoll.Dispose();
        _alarm.Dispose();
    }

    private static SafeFileHandle Own(int descriptor) =>
        descriptor >= 0 ? new SafeFileHandle(descriptor, ownsHandle: true) : throw new Win32Exception(Marshal.GetLastPInvokeError());

    [LibraryImport("libc", EntryPoint = "epoll_create1", SetLastError = true)]
    private static partial int Create(int flags);

    [LibraryImport("libc", EntryPoint = "eventfd", SetLastError = true)]
    private static partial int CreateEvent(uint count, int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl", SetLastError = true)]
    private static partial int Control(SafeHandle epoll, int operation, SafeHandle descriptor, byte* change);

    [LibraryImport("libc", EntryPoint = "epoll_wait")]
    private static partial int Wait(SafeHandle epoll, byte* events, int count, int milliseconds);

    [LibraryImport("libc", EntryPoint = "write", SetLastError = true)]
    private static partial nint Write(SafeHandle descriptor, long* value, nuint length);
}
