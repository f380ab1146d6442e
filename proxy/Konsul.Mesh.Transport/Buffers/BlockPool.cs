using System.Buffers;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>
/// Buffers for all connections, in three sizes; anything larger is an array of its own. Renting allocates nothing once warm, and gives the block
/// that came back last: it is still in the CPU's cache. Event loops have shelves of their own, so that they do not wait for each other.
/// </summary>
public sealed class BlockPool : MemoryPool<byte>
{
    /// <summary>For most heads.</summary>
    public const int SmallBlock = 4 * 1024;

    /// <summary>One TLS record.</summary>
    public const int LargeBlock = 16 * 1024;

    /// <summary>For bodies that come faster than they are passed on.</summary>
    public const int BulkBlock = 64 * 1024;

    private const int Stripes = 8;
    private readonly Shelf[] _small = Shelves(SmallBlock);
    private readonly Shelf[] _large = Shelves(LargeBlock);
    private readonly Shelf[] _bulk = Shelves(BulkBlock);

    public static BlockPool Instance { get; } = new();

    /// <summary>Blocks that somebody has now.</summary>
    public int Lent => All.Sum(s => s.Lent);

    /// <summary>Blocks that wait to be rented.</summary>
    public int Kept => All.Sum(s => s.Kept);

    public override int MaxBufferSize => Array.MaxLength;

    private static int Stripe => (EventLoop.Current?.Index ?? 0) % Stripes;

    private IEnumerable<Shelf> All => _small.Concat(_large).Concat(_bulk);

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => minBufferSize switch
    {
        <= SmallBlock => _small[Stripe].Rent(),
        <= LargeBlock => _large[Stripe].Rent(),
        <= BulkBlock => _bulk[Stripe].Rent(),
        _ => new Block(null, minBufferSize),
    };

    /// <summary>Leaves to the collector the blocks that nobody has needed since the last call.</summary>
    /// <returns>Their bytes.</returns>
    public long Trim() => All.Sum(s => s.Trim());

    protected override void Dispose(bool disposing)
    {
        // One instance for the life of the process.
    }

    private static Shelf[] Shelves(int size) => [.. Enumerable.Range(0, Stripes).Select(_ => new Shelf(size))];

    private sealed class Shelf(int size)
    {
        private readonly Lock _lock = new();
        private Block? _top;

        /// <summary>The fewest that were kept at any time since the last trim.</summary>
        private int _unneeded;

        public int Lent { get; private set; }

        public int Kept { get; private set; }

        public Block Rent()
        {
            lock (_lock)
            {
                Lent++;
                if (_top is { } block)
                {
                    (_top, block.Below, block.IsKept) = (block.Below, null, false);
                    _unneeded = Math.Min(_unneeded, --Kept);
                    return block;
                }
            }

            return new Block(this, size);
        }

        public void Return(Block block)
        {
            lock (_lock)
            {
                if (!block.IsKept)
                {
                    (block.Below, block.IsKept, _top) = (_top, true, block);
                    (Lent, Kept) = (Lent - 1, Kept + 1);
                }
            }
        }

        public long Trim()
        {
            lock (_lock)
            {
                var dropped = _unneeded;
                for (var i = 0; i < dropped; i++)
                {
                    var block = _top!;
                    (_top, block.Below) = (block.Below, null);
                }

                _unneeded = Kept -= dropped;
                return (long)dropped * size;
            }
        }
    }

    private sealed class Block(Shelf? shelf, int size) : IMemoryOwner<byte>
    {
        /// <summary>Not on the heap of pinned objects: that is never compacted, so a few blocks in use would keep all the memory of a peak.</summary>
        public Memory<byte> Memory { get; } = GC.AllocateUninitializedArray<byte>(size);

        public Block? Below { get; set; }

        public bool IsKept { get; set; }

        public void Dispose() => shelf?.Return(this);
    }
}
