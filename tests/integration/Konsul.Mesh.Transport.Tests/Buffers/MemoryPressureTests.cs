using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Tests.Buffers;

public sealed class MemoryPressureTests
{
    private const long MiB = 1024 * 1024;

    /// <summary>The example of docs/internals/memory.md.</summary>
    [Theory]
    [InlineData(14, Pressure.None)]
    [InlineData(15, Pressure.ShrinkBuffers)]
    [InlineData(21, Pressure.Queue)]
    [InlineData(29, Pressure.Refuse)]
    [InlineData(33, Pressure.Reset)]
    public void Level_At64MiB_FollowsTheBuffers(int held, Pressure expected) =>
        Assert.Equal(expected, MemoryPressure.Of(new MemorySample(64 * MiB, Other: 28 * MiB) { Held = held * MiB }));

    [Fact]
    public void Level_WithoutALimit_IsNone() =>
        Assert.Equal(Pressure.None, MemoryPressure.Of(new MemorySample(Limit: 0, Other: 1000 * MiB) { Held = 1000 * MiB }));

    [Fact]
    public void MemoryThatIsOnlyExpected_NeverResetsAnything()
    {
        var sample = new MemorySample(64 * MiB, Other: 28 * MiB) { Expected = 1000 * MiB, Credit = 1000 * MiB, Requests = 100_000 };

        Assert.Equal(Pressure.Refuse, MemoryPressure.Of(sample));
    }

    [Fact]
    public void CreditOfIdleStreams_Alone_MakesNothingWait() =>
        Assert.Equal(Pressure.None, MemoryPressure.Of(new MemorySample(64 * MiB, Other: 44 * MiB) { Credit = 12 * MiB }));

    [Fact]
    public void MoreUsageOfAnyKind_From40MiBTo4GiB_NeverLowersTheLevel()
    {
        var random = new Random(1);
        HashSet<Pressure> seen = [];
        for (var i = 0; i < 100_000; i++)
        {
            var limit = (long)(40 * MiB * Math.Pow(4096.0 / 40, random.NextDouble()));
            var sample = new MemorySample(limit, Other: random.NextInt64(limit * 9 / 8))
            {
                Held = PartOf(limit),
                Credit = PartOf(limit),
                Expected = PartOf(limit),
                Requests = (int)(PartOf(limit) / 4096),
            };
            var (more, idle, wake) = (PartOf(limit), PartOf(limit), PartOf(limit));
            var level = MemoryPressure.Of(sample);
            var connectionLevel = LevelOfConnections(sample, idle, wake);
            seen.Add(level);

            MemorySample[] larger =
            [
                sample with { Other = sample.Other + more },
                sample with { Held = sample.Held + more },
                sample with { Credit = sample.Credit + more },
                sample with { Reserved = sample.Reserved + more },
                sample with { Expected = sample.Expected + more },
                sample with { Requests = sample.Requests + (int)(more / 4096) },
            ];
            Assert.All(larger, each => Assert.True(MemoryPressure.Of(each) >= level));
            Assert.All(larger, each => Assert.True(LevelOfConnections(each, idle, wake) >= connectionLevel));
            Assert.True(LevelOfConnections(sample, idle + more, wake) >= connectionLevel);
            Assert.True(LevelOfConnections(sample, idle, wake + more) >= connectionLevel);
        }

        Assert.Equal(Enum.GetValues<Pressure>(), seen.Order());

        // Small parts are as likely as large ones.
        long PartOf(long limit) => random.NextInt64(limit >> random.Next(12));
    }

    private static Pressure LevelOfConnections(MemorySample sample, long idleBytes, long wakeBytes) =>
        MemoryPressure.Of(MemoryPressure.WhenConnectionsWake(sample, idleBytes, wakeBytes));
}
