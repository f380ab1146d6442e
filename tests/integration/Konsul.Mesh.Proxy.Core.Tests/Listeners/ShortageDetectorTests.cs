using Konsul.Mesh.Proxy.Core.Listeners;

namespace Konsul.Mesh.Proxy.Core.Tests.Listeners;

public sealed class ShortageDetectorTests
{
    private const long Limit = 64 << 20;
    private readonly ShortageDetector _detector = new(Limit);

    [Fact]
    public void Waiting_IsAShortageFromItsSecondSampleUntilItEnds()
    {
        var found = new[] { 5, 0, 5, 7, 0 }.Select(waiting => Sample(waiting, totalDropped: 0));

        Assert.Equal([null, null, null, new MemoryShortage(Limit, 7, 0), null], found);
    }

    [Fact]
    public void Loss_IsAShortageForOneWindow()
    {
        var found = Enumerable.Range(0, 40).Select(_ => Sample(waiting: 0, totalDropped: 3)).ToList();

        Assert.All(found[..30], shortage => Assert.Equal(new MemoryShortage(Limit, 0, 3), shortage));
        Assert.All(found[30..], Assert.Null);
    }

    private MemoryShortage? Sample(int waiting, long totalDropped)
    {
        _detector.Sample(waiting, totalDropped);
        return _detector.Current;
    }
}
