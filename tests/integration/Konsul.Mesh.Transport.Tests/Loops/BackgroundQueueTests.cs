using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Loops;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Transport.Tests.Loops;

public sealed class BackgroundQueueTests : IAsyncDisposable
{
    private const int PerTurn = BackgroundQueue.MinAllowance / BackgroundQueue.ConnectionCost;
    private const int Crowd = 900;
    private readonly EventLoops _loops = new(new EventLoopOptions { Count = 1 }, NullLogger.Instance);
    private readonly List<int> _started = [];

    private EventLoop Loop => _loops.All[0];

    public ValueTask DisposeAsync() => _loops.DisposeAsync();

    [Fact]
    public async Task Burst_StartsInOrder_AndOtherWorkWaitsForOneAllowanceOnly()
    {
        var (burst, bystander) = await Loop.RunAsync(() => (StartBurstAsync(), Loop.RunAsync(() => _started.Count)));

        await burst.WaitAsync(Eventually.DefaultTimeout);

        Assert.Equal(PerTurn, await bystander);
        Assert.Equal(Enumerable.Range(0, Crowd), _started);
    }

    [Fact]
    public async Task Burst_OnALoopThatStops_StillStarts()
    {
        var burst = await Loop.RunAsync(() =>
        {
            _ = Loop.DisposeAsync().AsTask();
            return StartBurstAsync();
        });

        await burst.WaitAsync(Eventually.DefaultTimeout);

        Assert.Equal(Crowd, _started.Count);
    }

    [Theory]
    [InlineData(1, 0, PerTurn)]
    [InlineData(512, 0, 128)]
    [InlineData(512, 500, PerTurn)]
    public void Allowance_GrowsWithTheEventsThatATurnHasServed(int events, int eventsOfNewcomers, int expected)
    {
        var queue = new BackgroundQueue();
        Add(Crowd);
        queue.BeginTurn();
        Add(eventsOfNewcomers);

        queue.CountEvents(events);

        Assert.Equal(expected, Enumerable.Range(0, Crowd).Count(_ => queue.Take() is not null));

        void Add(int count) => Enumerable.Range(0, count).ToList().ForEach(_ => queue.Add(_ => { }, null, BackgroundQueue.ConnectionCost));
    }

    private Task StartBurstAsync() => Task.WhenAll(Enumerable.Range(0, Crowd).Select(async number =>
    {
        await BackgroundTurn.ForConnection();
        _started.Add(number);
    }));
}
