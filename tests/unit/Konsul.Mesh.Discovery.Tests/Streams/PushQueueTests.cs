using Konsul.Mesh.Discovery.Streams;

namespace Konsul.Mesh.Discovery.Tests.Streams;

public sealed class PushQueueTests
{
    private readonly PushQueue _queue = new(concurrency: 1);
    private readonly List<PushPriority> _order = [];

    [Fact]
    public async Task Run_WhileTheSlotIsTaken_GoesByPriority()
    {
        await RunBehindAnotherAsync([PushPriority.Background, PushPriority.Normal, PushPriority.Urgent]);

        Assert.Equal([PushPriority.Urgent, PushPriority.Normal, PushPriority.Background], _order);
    }

    [Fact]
    public async Task Run_EndlessUrgentWork_DoesNotStarveTheRest()
    {
        await RunBehindAnotherAsync([PushPriority.Normal, .. Enumerable.Repeat(PushPriority.Urgent, PushQueue.Overtakes + 10)]);

        Assert.InRange(_order.IndexOf(PushPriority.Normal), 1, PushQueue.Overtakes);
    }

    [Fact]
    public async Task Run_CancelledOrFailed_FreesTheSlot()
    {
        await Assert.ThrowsAsync<OperationCanceledException>(async () => await _queue.RunAsync(default, () => 0, new(canceled: true)));
        await Assert.ThrowsAsync<IOException>(async () => await _queue.RunAsync<int>(default, () => throw new IOException(), default));

        Assert.True(_queue.RunAsync(default, () => 0, default).AsTask().IsCompletedSuccessfully);
    }

    private async Task RunBehindAnotherAsync(PushPriority[] priorities) =>
        await await _queue.RunAsync(default, () => Task.WhenAll(priorities.Select(RecordAsync)), default);

    private Task RecordAsync(PushPriority priority) => _queue.RunAsync(priority, () => Record(priority), default).AsTask();

    private int Record(PushPriority priority)
    {
        _order.Add(priority);
        return _order.Count;
    }
}
