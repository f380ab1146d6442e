using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Tests.Clusters;

public sealed class DialQueueTests
{
    private readonly BufferBudget _budget = new();
    private readonly DialQueue _queue;
    private readonly TaskCompletionSource<Stream> _handshakes = new();
    private int _dials;

    public DialQueueTests() => _queue = new DialQueue(_budget, TimeProvider.System);

    [Fact]
    public async Task Waiter_WhoseClientHasLeft_CostsNoHandshake()
    {
        var flood = Enumerable.Range(0, 1000).Select(_ => DialAsync(hasLeft: true)).ToList();
        var bystander = DialAsync(hasLeft: false);

        _handshakes.SetResult(Stream.Null);

        Assert.Same(Stream.Null, await bystander);
        await Assert.ThrowsAsync<OperationCanceledException>(() => flood[^1]);
        Assert.Equal(DialQueue.MaxConcurrent + 1, _dials);
    }

    [Fact]
    public async Task Waiters_ForAPeerThatFails_FailWithIt()
    {
        var dials = Enumerable.Range(0, 1000).Select(_ => DialAsync(hasLeft: false)).ToList();

        _handshakes.SetException(new DialException("connect timeout"));

        await Assert.ThrowsAsync<DialException>(() => Task.WhenAll(dials));
        Assert.Equal(DialQueue.MaxConcurrent, _dials);
        Assert.Same(Stream.Null, await _queue.DialAsync(() => Task.FromResult(Stream.Null), () => false));
    }

    [Fact]
    public async Task Burst_UnderATightBudget_DialsOnlyWhatFits()
    {
        _budget.Resize(memoryLimit: 64 << 20, otherBytes: 40 << 20);

        var dials = Enumerable.Range(0, DialQueue.MaxConcurrent).Select(_ => DialAsync(hasLeft: false)).ToList();

        Assert.InRange(_dials * 384L * 1024, 1, _budget.Size);
        _handshakes.SetResult(Stream.Null);
        Assert.All(await Task.WhenAll(dials), stream => Assert.Same(Stream.Null, stream));
    }

    private async Task<Stream> DialAsync(bool hasLeft) => await _queue.DialAsync(
        () =>
        {
            Interlocked.Increment(ref _dials);
            return _handshakes.Task;
        },
        () => hasLeft);
}
