using Konsul.Mesh.Proxy.NodeAgent;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Tests.NodeAgent;

public sealed class MemoryCeilingTests
{
    private const long MiB = 1024 * 1024;

    [Theory]
    [InlineData(23, new[] { 24, 30, 31, 29, 33 }, new[] { 31, 33 })]
    [InlineData(42, new[] { 43, 43, 44, 45, 44 }, new[] { 43, 45 })]
    public void Garbage_IsCollectedAboveTheCeiling_ButOnlyAfterGrowth(int live, int[] samples, int[] collectedAt)
    {
        var memory = new FakeMemory(live);
        var ceiling = new MemoryCeiling(new Collector(memory, new BlockPool(), TimeProvider.System), 50 * MiB);

        foreach (var sample in samples)
        {
            memory.Mebibytes = sample;
            ceiling.Enforce();
        }

        Assert.Equal(collectedAt, memory.CollectedAt);
    }

    private sealed class FakeMemory(int live) : IProcessMemory
    {
        public int Mebibytes { get; set; }

        public List<int> CollectedAt { get; } = [];

        public long PrivateBytes() => Mebibytes * MiB;

        public long SharedBytes() => 0;

        public void ReleaseUnused()
        {
            CollectedAt.Add(Mebibytes);
            Mebibytes = live;
        }
    }
}
