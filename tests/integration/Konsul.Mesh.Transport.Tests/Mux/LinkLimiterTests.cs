using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Mux;

namespace Konsul.Mesh.Transport.Tests.Mux;

public sealed class LinkLimiterTests : IDisposable
{
    private readonly List<MuxConnection> _links = [];

    public void Dispose() => _links.ForEach(link => link.Dispose());

    [Theory]
    [InlineData(30, MuxStream.Http, false, 0)]
    [InlineData(49, MuxStream.Http, false, 400 - LinkLimiter.MinLinks)]
    [InlineData(49, MuxStream.Http, true, 32)]
    [InlineData(49, MuxStream.Tcp, true, 0)]
    public void Add_WhenMemoryIsShort_DrainsTheOldestLinksThatCanClose(int usedMebibytes, byte kind, bool hasStream, int drained)
    {
        Open(400, usedMebibytes, kind, hasStream);

        Assert.Equal(_links.Take(drained), _links.Where(link => link.IsLeaving));
    }

    [Theory]
    [InlineData(400, 42, false)]
    [InlineData(300, 52, false)]
    [InlineData(400, 52, true)]
    public void IsFull_NeedsManyLinksAndLittleMemory(int links, int usedMebibytes, bool expected) =>
        Assert.Equal(expected, Open(links, usedMebibytes, MuxStream.Tcp, hasStream: true).IsFull);

    private LinkLimiter Open(int count, int usedMebibytes, byte kind, bool hasStream)
    {
        var (budget, time) = (new BufferBudget().Using(usedMebibytes), new ManualTimeProvider());
        var limiter = new LinkLimiter(budget);
        for (var i = 0; i < count; i++)
        {
            _links.Add(new MuxConnection(Stream.Null, new MuxOptions(new BufferBudget()), time) { Kind = kind });
            limiter.Add(_links[^1]);
            if (hasStream)
                _links[^1].TryOpen();
            time.Advance(TimeSpan.FromSeconds(1));
        }

        return limiter;
    }
}
