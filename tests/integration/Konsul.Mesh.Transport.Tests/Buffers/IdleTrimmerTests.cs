using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Tests.Buffers;

public sealed class IdleTrimmerTests : IProcessMemory
{
    private const long Live = 16_000_000;
    private readonly ManualTimeProvider _time = new();
    private readonly IdleTrimmer _trimmer;
    private long _garbage = Live;
    private TimeSpan _pause;

    public IdleTrimmerTests() => _trimmer = new IdleTrimmer(new Collector(this, new BlockPool(), _time), _time);

    [Fact]
    public void Sample_WhileBusy_WaitsForAnIdleInterval()
    {
        _trimmer.Sample(TimeSpan.FromMilliseconds(100));
        _trimmer.Sample(TimeSpan.FromMilliseconds(200));
        Assert.Equal(Live, _garbage);

        _trimmer.Sample(TimeSpan.FromMilliseconds(205));
        Assert.Equal(0, _garbage);
    }

    [Theory]
    [InlineData(500_000, 500_000)]
    [InlineData(2_000_000, 0)]
    public void Sample_AfterARelease_ReleasesOnlyAfterGrowth(long growth, long left)
    {
        _trimmer.Sample(TimeSpan.Zero);
        _garbage = growth;

        _trimmer.Sample(TimeSpan.Zero);

        Assert.Equal(left, _garbage);
    }

    [Fact]
    public void Sample_AfterALongPause_WaitsInProportion()
    {
        _pause = TimeSpan.FromMilliseconds(99.5);
        _trimmer.Sample(TimeSpan.Zero);
        _garbage = Live;
        for (var i = 0; i < 20; i++)
        {
            Assert.Equal(Live, _garbage);
            _time.Advance(IdleTrimmer.Interval);
            _trimmer.Sample(TimeSpan.Zero);
        }

        Assert.Equal(0, _garbage);
    }

    long IProcessMemory.PrivateBytes() => Live + _garbage;

    void IProcessMemory.ReleaseUnused()
    {
        _garbage = 0;
        _time.Advance(_pause);
    }
}
