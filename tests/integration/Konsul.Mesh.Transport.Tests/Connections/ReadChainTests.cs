using System.Buffers;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Connections;

namespace Konsul.Mesh.Transport.Tests.Connections;

public sealed class ReadChainTests
{
    [Fact]
    public void Adopt_OneByteAtATime_FillsEachBlock()
    {
        var (pool, sent) = (new BlockPool(), new byte[BlockPool.SmallBlock + 1]);
        var chain = new ReadChain(pool);
        new Random(1).NextBytes(sent);

        foreach (var value in sent)
        {
            var block = pool.RentBlock(BlockPool.SmallBlock);
            block.Bytes[0] = value;
            chain.Adopt(block, 1);
            chain.Add(1);
        }

        Assert.Equal(sent, chain.Bytes.ToArray());
        Assert.Equal(2, pool.Lent);
    }
}
