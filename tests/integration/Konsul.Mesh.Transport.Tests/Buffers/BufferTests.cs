using System.Buffers;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Tests.Sockets;

namespace Konsul.Mesh.Transport.Tests.Buffers;

public sealed class BufferTests
{
    [Fact]
    public void DroppedBlock_IsFreedByTheNextCollection()
    {
        var pool = new BlockPool();
        var dropped = RentAndReturn();

        pool.RestartUsageWindow();
        pool.Trim();
        GC.Collect();

        Assert.False(dropped.IsAlive);

        [MethodImpl(MethodImplOptions.NoInlining)]
        WeakReference RentAndReturn()
        {
            using var block = pool.Rent(BlockPool.BulkBlock);
            return new WeakReference(block, trackResurrection: true);
        }
    }

    [Fact]
    public void DroppedBlock_ThatAnOldSliceKeepsAlive_IsUsedAgain()
    {
        var budget = new BufferBudget().Using(27);
        HashSet<Memory<byte>> oldSlices = [];

        for (var i = 0; i < 100; i++)
        {
            using (var block = budget.Pool.Rent(BlockPool.BulkBlock))
            {
                oldSlices.Add(block.Memory[BlockPool.BulkBlock..]);
            }

            budget.Pool.RestartUsageWindow();
            budget.Pool.Trim();
        }

        Assert.Equal((1, 0), (oldSlices.Count, budget.Pool.Kept));
    }

    [Theory]
    [InlineData(-1, 4096)]
    [InlineData(1, 2048)]
    [InlineData(2048, 2048)]
    [InlineData(2049, 4096)]
    [InlineData(16_385, 32_768)]
    [InlineData(131_072, 131_072)]
    [InlineData(131_073, 131_073)]
    public void Rent_AnySize_GivesTheSmallestBlockThatFits(int size, int expected) =>
        Assert.Equal(expected, new BlockPool().Rent(size).Memory.Length);

    [Fact]
    public void ByteRing_AppendsAndTakesOfAnySize_KeepTheOrder()
    {
        var (random, ring, pool) = (new Random(1), new ByteRing(), new BlockPool());
        var sent = new byte[3_000_000];
        random.NextBytes(sent);
        var received = new byte[sent.Length];
        for (var (appended, taken) = (0, 0); taken < sent.Length;)
        {
            var count = Math.Min(NextSize(), sent.Length - appended);
            ring.Append(sent.AsSpan(appended, count), pool);
            appended += count;
            taken += ring.Take(received.AsSpan(taken, Math.Min(NextSize(), sent.Length - taken)));
            Assert.Equal(appended - taken, ring.Count);
        }

        Assert.True(sent.AsSpan().SequenceEqual(received));

        // Multiples of 1 KiB end exactly at the end of a block now and then.
        int NextSize() => random.Next(4) == 0 ? random.Next(3000) : 1024 * random.Next(40);
    }

    [Theory]
    [InlineData(0, 1600, 4096)]
    [InlineData(1000, 1600, 2048)]
    [InlineData(1000, 2049, 4096)]
    public void ReadChain_WhenManyRequestsAreInFlight_KeepsASmallOneInASmallerBlock(int inFlight, int size, int expected)
    {
        var pool = new BlockPool();
        var others = Enumerable.Range(0, inFlight).Select(_ => pool.Rent(BlockPool.SmallBlock)).ToList();
        var request = new byte[size];
        new Random(1).NextBytes(request);
        var chain = new ReadChain(pool);
        chain.MakeRoom();
        request.CopyTo(chain.Free);

        chain.Add(size);

        Assert.Equal(request, chain.Bytes.ToArray());
        Assert.Equal((expected, others.Count + 1), (size + chain.Free.Length, pool.Lent));
    }

    [Fact]
    public async Task LazyBlock_WhileAReadWaitsOnALoop_HoldsNoBlock()
    {
        await using var transport = Pair.Transport("loops");
        using var listener = new TestListener(transport);
        await using var client = await transport.ConnectAsync(listener.EndPoint, default);
        await using var server = await listener.AcceptAsync();
        var pool = new BlockPool();
        var block = pool.RentLazily();
        for (byte i = 0; i < 3; i++)
        {
            var reading = client.ReadAsync(block.Memory).AsTask();
            Assert.Equal(0, pool.Lent);

            await server.WriteAsync(new[] { i });

            Assert.Equal(1, await reading);
            block.Grow(BlockPool.LargeBlock);
            Assert.Equal((i, BlockPool.LargeBlock, 1), (block.GetSpan()[0], block.Memory.Length, pool.Lent));
            block.Release();
        }
    }
}
