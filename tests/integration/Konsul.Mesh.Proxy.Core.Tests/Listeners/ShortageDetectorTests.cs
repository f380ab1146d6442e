using Konsul.Mesh.Proxy.Core.Listeners;

namespace Konsul.Mesh.Proxy.Core.Tests.Listeners;

public sealed class ShortageDetectorTests
{
    private const long Limit = 64 << 20;
    private readonly ShortageDetector _detector = new(Limit);

    [Fact]
    public void Loss_IsAShortageForOneWindow()
    {
        var found = Enumerable.Range(0, 40).Select(_ => Sample(totalDropped: 3)).ToList();

        Assert.All(found[..30], shortage => Assert.Equal(new MemoryShortage(Limit, 3), shortage));
        Assert.All(found[30..], Assert.Null);
    }

    private MemoryShortage? Sample(long totalDropped)
    {
        _detector.Sample(totalDropped);
        return _detector.Current;
    }
}
