using System.Numerics;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>
/// The memory that an engine may spend on data in transit: pooled blocks, kernel socket buffers, and flow-control credit that peers have
/// not used yet. See docs/internals/memory.md. Thread-safe. Without a memory limit it restricts nothing.
/// </summary>
public sealed class BufferBudget
{
    /// <summary>The smallest size of reads and windows.</summary>
    public const int MinChunk = 8 * 1024;

    /// <summary>A lower memory limit leaves a proxy too little room to protect itself.</summary>
    public const long MinMemoryLimit = 40 * 1024 * 1024;

    /// <summary>About what an idle socket holds, in the kernel and in this process.</summary>
    public const int SocketCost = 10 * 1024;

    /// <summary>About what TLS adds to that. Most of it is OpenSSL's.</summary>
    public const int TlsCost = 40 * 1024;

    /// <summary>The kernel's inode, file and epoll entry of a socket.</summary>
    public const int KernelSocketCost = 4 * 1024;

    /// <summary>Set aside for each new socket, and twice for each new request, until its real usage shows.</summary>
    private const int StartCost = 64 * 1024;

    /// <summary>With fewer, a small budget has another cause, such as a large configuration.</summary>
    private const int ManySockets = 1024;

    /// <summary>So many parked connections begin a burst. The budget then leaves room to park a whole listen backlog.</summary>
    private const int ParkedInBurst = 64 * KernelSocketCost;
    private const int ParkedBacklog = 20 * 1024 * 1024;

    private const long Unlimited = long.MaxValue / 8;

    private long _size = Unlimited;
    private long _held;
    private long _credit;
    private long _receiveGrowth;
    private long _enlargement;
    private long _parked;
    private long _unfilled;
    private int _starting;

    public BufferBudget()
    {
        Admission = new AdmissionQueue(this);
        Pool = new BlockPool(this);
    }

    /// <summary>Lends the blocks that are charged to this budget.</summary>
    public BlockPool Pool { get; }

    public AdmissionQueue Admission { get; }

    public BufferHolders Holders { get; } = new();

    public HotRestartMemory HotRestart { get; } = new();

    /// <summary>The memory limit of the process in bytes; 0 for none.</summary>
    public long MemoryLimit { get; private set; }

    public bool IsLimited => MemoryLimit > 0;

    public long Size => Math.Max(Volatile.Read(ref _size), MemoryLimit / 32);

    public long Used => Held + Volatile.Read(ref _credit);

    public bool IsExhausted => Held + Expected > Size;

    /// <summary>Whether memory must be freed at once to keep the process from its limit.</summary>
    public bool IsOverdrawn
    {
        get
        {
            Refresh?.Invoke();
            return Excess > 0;
        }
    }

    /// <summary>Whether many connections have left so little for buffers that each should close after its response.</summary>
    public bool DisablesKeepAlive =>
        Size < MemoryLimit / 3 && Sockets.Open + (Volatile.Read(ref _parked) / KernelSocketCost) > ManySockets / 2;

    /// <summary>Whether further connections would take the memory that the open ones need to finish.</summary>
    public bool StopsAccepting => Size < Math.Max(MemoryLimit / 6, Sockets.WakeReserve) && Sockets.Open > ManySockets;

    /// <summary>Whether connections, however idle, have left only the least that their calls need. More would end the process.</summary>
    public bool IsFull => Size < Math.Max(MemoryLimit / 12, Sockets.WakeReserve) && Sockets.HeldBytes > MemoryLimit / 8;

    /// <summary>Whether open connections have grown so much that some must close, or no room is left to compact the heap.</summary>
    public bool IsCritical => IsFull && Free < MemoryLimit / 12;

    /// <summary>Whether the rest of the process has taken the whole budget, so that only its floor is left.</summary>
    public bool IsSpent => Volatile.Read(ref _size) < 0;

    /// <summary>Whether connections should move data in small chunks, so that a stalled one holds little.</summary>
    public bool IsConstrained => Held + Expected > Size / 2;

    /// <summary>The most that one read should take. The busy connections share a quarter of the budget.</summary>
    public int ChunkSize => IsLimited
        ? 1 << BitOperations.Log2((ulong)Math.Clamp(Size / 4 / (1 + Holders.Count + (Expected / StartCost)), MinChunk, 8 * MinChunk))
        : BlockPool.BulkBlock;

    /// <summary>The same for a read whose data is held twice, as by TLS or by YARP's copy buffer.</summary>
    public int CopySize => IsConstrained ? MinChunk : ChunkSize;

    /// <summary>Windows grow only within this part of the budget, which leaves the rest to new requests.</summary>
    public long WindowCapacity => AdmissionLimit * 8 / 9;

    /// <summary>The bytes by which windows may still grow.</summary>
    public int WindowRoom => (int)Math.Clamp(WindowCapacity - Used - Expected, 0, int.MaxValue);

    /// <summary>The largest window on a short path. It falls faster than the room, so early streams leave some to later ones.</summary>
    public int WindowShare => IsLimited ? (int)Math.Max(MinChunk, Math.Pow(WindowRoom, 2) / Math.Min(WindowCapacity, int.MaxValue) / 16)
        : int.MaxValue;

    /// <summary>Frees this many bytes for something other than buffers, if the process has no room for them. Null without a monitor.</summary>
    public Action<long>? MakeRoom { get; internal set; }

    internal SocketCounts Sockets { get; } = new();

    /// <summary>Whether the open sockets would need much of the limit if they all had the default receive buffer and filled it.</summary>
    internal bool HasManySockets => IsLimited && Sockets.Open > MemoryLimit / (512 * 1024);

    /// <summary>Whether a socket or stream that wakes with a backlog has to be reset.</summary>
    /// <remarks>In a burst, the sockets that have not been read yet may already be full, and the resets will make garbage.</remarks>
    internal bool HasNoRoomToWake
    {
        get
        {
            var unread = Math.Max(0, Sockets.Idle - Admission.Count);
            var unseen = Sockets.IsInWakeBurst ? (unread * MinChunk) + (MemoryLimit / 32) : 0;
            return Excess + unseen > 0;
        }
    }

    /// <summary>The bytes that must be freed to keep the process from its limit; zero or less if none.</summary>
    /// <remarks>A process that is near its limit without any buffers may still use a quarter of what is free.</remarks>
    internal long Excess => Held - Math.Max(Free - Reserve, Math.Max(0, Free / 4));

    /// <summary>Updates the size between the monitor's samples. A burst of uploads can take 10 MiB from one to the next.</summary>
    internal Action? Refresh { get; set; }

    /// <summary>Wakes the monitor of an idle process.</summary>
    internal ActivitySignal Activity { get; } = new();

    internal long Held => Volatile.Read(ref _held);

    /// <summary>The bytes by which all receive buffers together may exceed their default size. Only the data in them is held.</summary>
    internal long ReceiveAllowance => Size / 2;

    /// <summary>The part of <see cref="ReceiveAllowance"/> that is taken.</summary>
    internal long ReceiveGrowth => Volatile.Read(ref _receiveGrowth);

    /// <summary>An estimate of page tables, thread stacks and sockets. It includes the unread data of parked connections.</summary>
    internal long KernelOverhead => (1024 * 1024) + ((long)KernelSocketCost * Sockets.Open) + Volatile.Read(ref _parked);

    internal long Expected => (long)Math.Max(0, Volatile.Read(ref _starting)) * StartCost;

    /// <summary>A small budget keeps a larger part free, for the garbage of busy transfers and for parked connections.</summary>
    private long AdmissionLimit
    {
        get
        {
            var (size, parked) = (Size, Volatile.Read(ref _parked));
            var usual = Math.Max(size / 2, Math.Min(size - (MemoryLimit / 8), size * 3 / 4));
            if (parked < ParkedInBurst)
            {
                return usual;
            }

            var least = Math.Clamp(MemoryLimit / 16, size / 4, size / 2);
            return Math.Clamp(size - (ParkedBacklog - parked), least, usual);
        }
    }

    /// <summary>The memory limit, less everything but buffers.</summary>
    private long Free => Volatile.Read(ref _size) + (MemoryLimit / 8);

    /// <summary>The part of the limit that streams are reset to keep free.</summary>
    private long Reserve => MemoryLimit / 16;

    /// <summary>Whether a copy of a request body, for retries or a mirror, may grow to this size.</summary>
    public bool AllowsCopy(long bytes) => bytes <= BlockPool.SmallBlock || Held + bytes < Size / 2;

    /// <summary>Whether more connections may be parked. They must leave the others enough to finish, or all would wait.</summary>
    /// <param name="mayUseMargin">Set for a flow that has parked only a few. The margin is kept for those.</param>
    public bool HasRoomToPark(bool mayUseMargin)
    {
        var margin = mayUseMargin ? 0 : MemoryLimit / 32;
        var unfilled = mayUseMargin ? 0 : Volatile.Read(ref _unfilled);
        return !IsOverdrawn && Excess + unfilled + margin <= 0 && Size > (MemoryLimit / 16) + margin;
    }

    /// <summary>Whether the process has grown so much since connections were parked that they must give their memory back.</summary>
    public bool NeedsParkedMemory()
    {
        Refresh?.Invoke();
        return Held + Volatile.Read(ref _unfilled) > Free - Reserve;
    }

    /// <summary>Whether new requests may take this many bytes.</summary>
    public bool HasRoomFor(long bytes) => Used + bytes < AdmissionLimit;

    /// <summary>Limits a window that is granted before the budget can be asked, to a fraction of the memory limit.</summary>
    public int InitialWindow(int preferred, int divisor, int minimum = ushort.MaxValue) =>
        IsLimited ? (int)Math.Min(Math.Max(MemoryLimit / divisor, minimum), preferred) : preferred;

    /// <summary>Sets the size to what the limit leaves. An eighth of the limit stays free for program code and for bursts.</summary>
    /// <param name="otherBytes">The process's memory usage, excluding buffers.</param>
    public void Resize(long memoryLimit, long otherBytes)
    {
        MemoryLimit = memoryLimit;
        Volatile.Write(ref _size, memoryLimit - (memoryLimit / 8) - otherBytes);
    }

    /// <summary>Counts memory that is in use; negative to release it.</summary>
    public void AddHeld(long bytes)
    {
        Interlocked.Add(ref _held, bytes);
        Activity.Set();
    }

    /// <summary>Counts the kernel's memory for parked connections; negative to release it. It shrinks the budget at once.</summary>
    public void AddParked(long bytes)
    {
        Interlocked.Add(ref _parked, bytes);
        Interlocked.Add(ref _size, -bytes);
    }

    /// <summary>Counts what parked connections may yet receive. It can all arrive at once, so it limits further parking.</summary>
    public void AddUnfilled(long bytes) => Interlocked.Add(ref _unfilled, bytes);

    internal void AddCredit(long bytes) => Interlocked.Add(ref _credit, bytes);

    internal void AddReceiveGrowth(long bytes) => Interlocked.Add(ref _receiveGrowth, bytes);

    /// <summary>Ends offset starts, so only growth in concurrency is paced, and not the request rate.</summary>
    internal void AddStarting(int requests)
    {
        Interlocked.Add(ref _starting, 2 * requests);
        Activity.Set();
    }

    internal void AddSockets(int count)
    {
        Activity.Set();
        Sockets.AddOpen(count);
        Interlocked.Add(ref _starting, count);
    }

    /// <summary>Sets memory aside for the buffers of an idle TLS connection that has received bulk data.</summary>
    /// <param name="isOverdue">Set after a long wait. A few at a time may then use the margin that the others leave.</param>
    internal bool TryStartTlsTransfer(bool isOverdue)
    {
        Refresh?.Invoke();
        var (excess, expected) = (Excess, Expected);
        var isOneOfFew = expected < MemoryLimit / 64 && excess + (isOverdue ? 0 : MemoryLimit / 32) <= 0;
        var mayStart = isOneOfFew || excess + expected + Reserve <= 0;
        Interlocked.Add(ref _starting, mayStart ? 2 : 0);
        return mayStart;
    }

    /// <summary>Whether a first receive buffer may grow. It never shrinks again, and all of them can fill at the same moment.</summary>
    /// <param name="isLeast">Set for the step to the size of the smallest read, which may also use the margin of the limit.</param>
    internal bool AllowsEnlargement(bool isLeast) =>
        !HasManySockets || Volatile.Read(ref _enlargement) + Sockets.WakeReserve < (isLeast ? Size + Reserve : Size / 3);

    internal void AddEnlargement(long bytes) => Interlocked.Add(ref _enlargement, bytes);

    /// <summary>Slower once buffers fill up, because the recent requests are then likely to need theirs too.</summary>
    internal void DecayStarting()
    {
        Sockets.DecayWakes();
        var starting = Volatile.Read(ref _starting);
        Interlocked.Add(ref _starting, (starting * (starting > 0 && Held > Size / 3 ? 15 : 12) / 16) - starting);
    }
}
