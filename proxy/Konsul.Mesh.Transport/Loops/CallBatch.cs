using System.Buffers;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>
/// Batches the receives and sends of many non-blocking sockets into one <c>io_submit</c>, which completes them before it returns. A single
/// call, or any call where AIO is unavailable, is left to its operation.
/// </summary>
/// <remarks>
/// With page table isolation (the Meltdown mitigation), kernel entry is half the cost of a small send. Containers may use these calls by
/// default, unlike those of io_uring. Layouts are those of linux/aio_abi.h; results are read from the ring that the kernel maps at the
/// context's address.
/// </remarks>
[SupportedOSPlatform("linux")]
internal sealed unsafe class CallBatch : IDisposable
{
    /// <summary>The batch size, and the AIO slots reserved from the system's limit (fs.aio-max-nr).</summary>
    private const int MaxBatchSize = 32;
    private const uint RingMagic = 0xa10a10a1;
    private static readonly (int Setup, int Destroy, int Submit) Numbers = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? (206, 207, 209) : (0, 1, 2);
    private readonly Request[] _requests = GC.AllocateArray<Request>(MaxBatchSize, pinned: true);
    private readonly nint[] _pointers = GC.AllocateArray<nint>(MaxBatchSize, pinned: true);
    private readonly (SafeHandle Socket, MemoryHandle Pin)[] _held = new (SafeHandle, MemoryHandle)[MaxBatchSize];
    private readonly List<IGatheredCall> _made = [];
    private readonly Ring* _ring;
    private List<IGatheredCall> _waiting = [];
    private List<IGatheredCall> _taken = [];

    public CallBatch()
    {
        nint context = 0;
        if (AreMostAioSlotsFree() && Libc.Call(Numbers.Setup, MaxBatchSize, (nint)(&context), 0, 0) == 0)
        {
            _ring = (Ring*)context;
            IsSupported = _ring->Magic == RingMagic;
        }
    }

    /// <summary>Whether batching is available.</summary>
    public bool IsSupported { get; }

    public bool IsEmpty => _waiting.Count == 0;

    public void Add(IGatheredCall call) => _waiting.AddUnchecked(call);

    /// <summary>Submits all queued calls.</summary>
    /// <returns>The calls that are still pending, for the caller to execute. Valid until the next call.</returns>
    public List<IGatheredCall> Make()
    {
        _made.Clear();
        (_waiting, _taken) = (_taken, _waiting);
        foreach (var call in _taken)
        {
            if (call.TryBegin())
            {
                _made.AddUnchecked(call);
            }
        }

        _taken.Clear();
        for (var next = 0; IsSupported && next < _made.Count - 1;)
        {
            Submit(Gather(ref next));
        }

        return _made;
    }

    public void Dispose()
    {
        if (_ring is not null)
        {
            _ = Libc.Call(Numbers.Destroy, (nint)_ring, 0, 0, 0);
        }
    }

    /// <summary>Databases need AIO slots too, and fail to start without them.</summary>
    private static bool AreMostAioSlotsFree()
    {
        try
        {
            return long.Parse(File.ReadAllText("/proc/sys/fs/aio-nr"), null) < long.Parse(File.ReadAllText("/proc/sys/fs/aio-max-nr"), null) / 2;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            return false;
        }
    }

    /// <param name="next">The index of the next queued call; advanced past the batch.</param>
    /// <returns>The batch size.</returns>
    private int Gather(ref int next)
    {
        var count = 0;
        for (; next < _made.Count && count < MaxBatchSize; next++)
        {
            if (_made[next].Describe() is not { } call)
            {
                continue;
            }

            var isHeld = false;
            try
            {
                call.Socket.DangerousAddRef(ref isHeld);
            }
            catch (ObjectDisposedException)
            {
                // The operation gets the error when it makes the call itself.
                continue;
            }

            var pin = call.Bytes.Pin();
            _held[count] = (call.Socket, pin);
            _requests[count] = new Request
            {
                Tag = next,
                Operation = call.IsSend ? (ushort)1 : (ushort)0,
                Descriptor = (int)call.Socket.DangerousGetHandle(),
                Bytes = (nint)pin.Pointer,
                Length = call.Bytes.Length,
            };
            _pointers[count] = Marshal.UnsafeAddrOfPinnedArrayElement(_requests, count);
            count++;
        }

        return count;
    }

    private void Submit(int count)
    {
        // A call that the kernel rejects, and all calls after it, are made individually.
        var taken = count < 2 ? 0 : (int)Libc.Call(Numbers.Submit, (nint)_ring, count, Marshal.UnsafeAddrOfPinnedArrayElement(_pointers, 0), 0);
        for (var done = 0; done < taken; done++)
        {
            var head = _ring->Head;
            while (head == Volatile.Read(ref _ring->Tail))
            {
                Thread.SpinWait(1);
            }

            var outcome = ((Outcome*)((byte*)_ring + _ring->HeaderLength))[head];
            Volatile.Write(ref _ring->Head, (head + 1) % _ring->Length);
            _made[(int)outcome.Tag].Result = (int)outcome.Result;
        }

        for (var i = 0; i < count; i++)
        {
            _held[i].Socket.DangerousRelease();
            _held[i].Pin.Dispose();
            _held[i] = default;
        }
    }

    /// <summary>struct iocb.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 64)]
    private struct Request
    {
        [FieldOffset(0)]
        public long Tag;

        /// <summary>IOCB_CMD_PREAD or IOCB_CMD_PWRITE.</summary>
        [FieldOffset(16)]
        public ushort Operation;

        [FieldOffset(20)]
        public int Descriptor;

        [FieldOffset(24)]
        public nint Bytes;

        [FieldOffset(32)]
        public long Length;
    }

    /// <summary>struct io_event.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 32)]
    private struct Outcome
    {
        [FieldOffset(0)]
        public long Tag;

        [FieldOffset(16)]
        public long Result;
    }

    /// <summary>struct aio_ring.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 32)]
    private struct Ring
    {
        [FieldOffset(4)]
        public uint Length;

        [FieldOffset(8)]
        public uint Head;

        [FieldOffset(12)]
        public uint Tail;

        [FieldOffset(16)]
        public uint Magic;

        [FieldOffset(28)]
        public int HeaderLength;
    }
}
