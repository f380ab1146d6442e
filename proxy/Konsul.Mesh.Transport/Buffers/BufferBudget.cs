namespace Konsul.Mesh.Transport.Buffers;

/// <summary>
/// Tells the data path how to treat memory, from the latest <see cref="MemoryReading"/>. It counts no bytes itself, and restricts nothing
/// without a limit. See docs/internals/memory.md. Thread-safe.
/// </summary>
public sealed class BufferBudget
{
    /// <summary>Below this limit, a proxy that serves nothing is already close to its first line.</summary>
    public const long MinMemoryLimit = 48 * 1024 * 1024;

    /// <summary>The size of reads and of a socket's buffers while the proxy saves memory.</summary>
    public const int SmallChunk = BlockPool.LargeBlock;

    /// <summary>About what an idle socket holds, in the kernel and in this process.</summary>
    public const int SocketCost = 10 * 1024;

    /// <summary>About what TLS adds to that. Most of it is OpenSSL's.</summary>
    public const int TlsCost = 40 * 1024;

    /// <summary>With less of the limit than this for each open socket, they are a crowd.</summary>
    private const int MemoryPerSocket = 2 * 1024 * 1024;

    private volatile MemoryReading _reading = MemoryReading.Unlimited;
    private volatile Pressure _pressure;
    private int _sockets;

    public BufferBudget() => Pool = new BlockPool(this);

    public BlockPool Pool { get; }

    public BufferHolders Holders { get; } = new();

    public OpenCalls Calls { get; } = new();

    /// <summary>The memory limit of the process in bytes; 0 for none.</summary>
    public long MemoryLimit { get; private set; }

    public bool IsLimited => MemoryLimit > 0;

    public MemoryReading Reading => _reading;

    public Pressure Pressure => _pressure;

    /// <summary>Whether so many sockets are open that buffers of the usual size could take the rest of the limit.</summary>
    public bool IsCrowded => !_reading.IsPlentiful && OpenSockets > MemoryLimit / MemoryPerSocket;

    /// <summary>Whether new buffers are to be small.</summary>
    public bool SavesMemory => Pressure > Pressure.None || IsCrowded;

    /// <summary>The most that one read should take.</summary>
    public int ChunkSize => SavesMemory ? SmallChunk : BlockPool.BulkBlock;

    /// <summary>Frees this many bytes for something other than buffers, if they would cross a line. Null without a monitor.</summary>
    public Action<long>? MakeRoom { get; internal set; }

    internal int OpenSockets => Volatile.Read(ref _sockets);

    /// <summary>Wakes the monitor of an idle process.</summary>
    internal ActivitySignal Activity { get; } = new();

    /// <summary>Whether this many more bytes, which the proxy could do without, stay below the first line.</summary>
    public bool HasRoomFor(long bytes) => _reading is var reading && reading.Used + bytes < reading.RefusalLine;

    /// <summary>Whether a copy of a request body, for retries or a mirror, may grow to this size.</summary>
    public bool AllowsCopy(long bytes) => bytes <= BlockPool.SmallBlock || HasRoomFor(bytes);

    /// <summary>Unless memory is plentiful, limits a window that is granted before any data arrives to a fraction of the limit.</summary>
    public int InitialWindow(int preferred, int divisor, int minimum = ushort.MaxValue) =>
        _reading.IsPlentiful ? preferred : (int)Math.Min(Math.Max(MemoryLimit / divisor, minimum), preferred);

    public void Update(long memoryLimit, MemoryReading reading)
    {
        MemoryLimit = memoryLimit;
        _reading = reading;
        _pressure = reading.Pressure;
    }

    internal void AddSockets(int count)
    {
        Interlocked.Add(ref _sockets, count);
        Activity.Set();
    }
}
