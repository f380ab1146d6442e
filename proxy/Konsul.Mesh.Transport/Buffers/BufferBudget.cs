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

    /// <summary>Set aside for each new socket, until its real usage shows.</summary>
    private const int StartCost = 64 * 1024;

    private const long Unlimited = long.MaxValue / 8;

    private long _other;
    private long _held;
    private long _credit;
    private long _reserved;
    private long _expected;
    private long _waking;
    private long _receiveGrowth;
    private long _enlargement;
    private long _parked;
    private long _unfilled;
    private int _requests;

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

    public long Size => IsLimited ? MemoryPressure.BudgetOf(Sample) : Unlimited;

    public long Used => Held + Volatile.Read(ref _credit) + Reserved;

    /// <summary>As of the last measurement of the process. Reading it has no effect; <see cref="Refresh"/> measures again.</summary>
    public Pressure Pressure => MemoryPressure.Of(Sample);

    /// <summary>The level if all open connections woke. Waiting does not lower it, so it decides only about connections.</summary>
    public Pressure ConnectionPressure =>
        MemoryPressure.Of(MemoryPressure.WhenConnectionsWake(Sample, Sockets.HeldBytes, Sockets.WakeReserve));

    /// <summary>The most that one read should take. The busy connections share a quarter of the budget.</summary>
    public int ChunkSize => IsLimited
        ? 1 << BitOperations.Log2((ulong)Math.Clamp(Size / 4 / (1 + Holders.Count + (Expected / StartCost)), MinChunk, 8 * MinChunk))
        : BlockPool.BulkBlock;

    /// <summary>The same for a read whose data is held twice, as by TLS or by YARP's copy buffer.</summary>
    public int CopySize => Pressure >= Pressure.ShrinkBuffers ? MinChunk : ChunkSize;

    /// <summary>Whether memory is short, or so many connections are busy that each should keep its buffers small.</summary>
    public bool HasSmallChunks => CopySize < BlockPool.BulkBlock;

    /// <summary>Whether the open sockets would need much of the limit if each had a buffer of the usual size.</summary>
    public bool HasManySockets => IsLimited && Sockets.Open > MemoryLimit / (512 * 1024);

    /// <summary>Windows grow only within this part of the budget, which leaves the rest to new requests.</summary>
    public long WindowCapacity => IsLimited ? MemoryPressure.QueuesFrom(Sample) * 8 / 9 : Unlimited;

    /// <summary>The bytes by which windows may still grow.</summary>
    public int WindowRoom => (int)Math.Clamp(WindowCapacity - Used - Expected, 0, int.MaxValue);

    /// <summary>The largest window on a short path. It falls faster than the room, so early streams leave some to later ones.</summary>
    public int WindowShare => IsLimited ? (int)Math.Max(MinChunk, Math.Pow(WindowRoom, 2) / Math.Min(WindowCapacity, int.MaxValue) / 16)
        : int.MaxValue;

    /// <summary>
    /// Frees this many bytes for something other than buffers, if the process has no room for them. Null without a monitor.
    /// </summary>
    public Action<long>? MakeRoom { get; internal set; }

    internal SocketCounts Sockets { get; } = new();

    /// <summary>The bytes that must be freed to get below <see cref="Pressure.Reset"/>; zero or less if none.</summary>
    internal long Excess => IsLimited ? Held - MemoryPressure.ResetsAbove(Sample) : -Unlimited;

    /// <summary>What <see cref="Refresh"/> calls.</summary>
    internal Action? Measure { get; set; }

    /// <summary>Wakes the monitor of an idle process.</summary>
    internal ActivitySignal Activity { get; } = new();

    internal long Held => Volatile.Read(ref _held);

    /// <inheritdoc cref="MemorySample.Reserved"/>
    internal long Reserved => Volatile.Read(ref _reserved);

    internal long Expected => Math.Max(0, Volatile.Read(ref _expected)) + Math.Max(0, Volatile.Read(ref _waking));

    /// <summary>What the clients of parked connections may yet send. It can all arrive at once.</summary>
    internal long Unfilled => Volatile.Read(ref _unfilled);

    /// <summary>The bytes by which all receive buffers together may exceed their default size. Only the data in them is held.</summary>
    internal long ReceiveAllowance => Size / 2;

    /// <summary>The part of <see cref="ReceiveAllowance"/> that is taken.</summary>
    internal long ReceiveGrowth => Volatile.Read(ref _receiveGrowth);

    /// <summary>The bytes by which small first receive buffers have grown.</summary>
    internal long Enlargement => Volatile.Read(ref _enlargement);

    /// <summary>An estimate of page tables, thread stacks and sockets. It includes the unread data of parked connections.</summary>
    internal long KernelOverhead => (1024 * 1024) + ((long)KernelSocketCost * Sockets.Open) + Volatile.Read(ref _parked);

    private MemorySample Sample => new(MemoryLimit, Volatile.Read(ref _other))
    {
        Held = Held,
        Credit = Volatile.Read(ref _credit),
        Reserved = Reserved,
        Expected = Expected,
        Requests = Volatile.Read(ref _requests),
    };

    /// <summary>The level if this many more bytes were held. It leaves out what is only expected.</summary>
    public Pressure PressureWith(long bytes) => MemoryPressure.Of(Sample with { Held = Held + bytes, Expected = 0 });

    /// <summary>
    /// Measures the process if it has allocated much since the monitor's last sample, and may collect garbage. A burst of uploads can take
    /// 10 MiB from one sample to the next.
    /// </summary>
    public void Refresh() => Measure?.Invoke();

    /// <summary>Whether a copy of a request body, for retries or a mirror, may grow to this size.</summary>
    public bool AllowsCopy(long bytes) => bytes <= BlockPool.SmallBlock || PressureWith(bytes) == Pressure.None;

    /// <summary>Limits a window that is granted before the budget can be asked, to a fraction of the memory limit.</summary>
    public int InitialWindow(int preferred, int divisor, int minimum = ushort.MaxValue) =>
        IsLimited ? (int)Math.Min(Math.Max(MemoryLimit / divisor, minimum), preferred) : preferred;

    /// <param name="otherBytes">The process's memory usage, excluding buffers.</param>
    public void Resize(long memoryLimit, long otherBytes)
    {
        Volatile.Write(ref _other, otherBytes);
        MemoryLimit = memoryLimit;
    }

    /// <summary>Counts memory that is in use; negative to release it.</summary>
    public void AddHeld(long bytes)
    {
        Interlocked.Add(ref _held, bytes);
        Activity.Set();
    }

    /// <summary>Counts the kernel's memory for a parked connection; negative to release it. It shrinks the budget at once.</summary>
    /// <param name="unfilled">See <see cref="Unfilled"/>.</param>
    public void AddParked(long bytes, long unfilled)
    {
        Interlocked.Add(ref _parked, bytes);
        Interlocked.Add(ref _other, bytes);
        Interlocked.Add(ref _unfilled, unfilled);
    }

    internal Pressure PressureIfExpecting(long bytes) => MemoryPressure.Of(Sample with { Expected = Expected + bytes });

    internal void AddCredit(long bytes) => Interlocked.Add(ref _credit, bytes);

    internal void AddReserved(long bytes) => Interlocked.Add(ref _reserved, bytes);

    internal void AddReceiveGrowth(long bytes) => Interlocked.Add(ref _receiveGrowth, bytes);

    internal void AddEnlargement(long bytes) => Interlocked.Add(ref _enlargement, bytes);

    /// <summary>
    /// Ends offset starts, so only growth in concurrency is paced, and not the request rate. They offset little that has yet to start, or
    /// the end of many idle streams would let in as many transfers at once.
    /// </summary>
    internal void AddExpected(long bytes, int requests)
    {
        var belowFloor = -(MemoryLimit / 16) - Interlocked.Add(ref _expected, bytes);
        if (bytes < 0 && belowFloor > 0)
        {
            Interlocked.Add(ref _expected, Math.Min(belowFloor, -bytes));
        }

        Interlocked.Add(ref _requests, requests);
        Activity.Set();
    }

    /// <summary>Expected too, but its data is known to be on the way, so the end of other work does not offset it.</summary>
    internal void AddWaking(long bytes) => Interlocked.Add(ref _waking, bytes);

    internal void AddSockets(int count)
    {
        Sockets.AddOpen(count);
        AddExpected((long)count * StartCost, requests: 0);
    }

    /// <summary>
    /// With each sample, half of it fades. The more data has piled up, the less fades, down to a sixteenth, because the recent requests
    /// are then likely to need their buffers too.
    /// </summary>
    internal void DecayExpected()
    {
        Sockets.DecayWakes();
        Decay(ref _expected);
        Decay(ref _waking);
    }

    private void Decay(ref long bytes)
    {
        var units = Volatile.Read(ref bytes) / StartCost;
        var sixteenthsKept = units > 0 ? Math.Min(15, 8 + (32 * Holders.Bytes / Size)) : 12;
        Interlocked.Add(ref bytes, ((units * sixteenthsKept / 16) - units) * StartCost);
    }
}
