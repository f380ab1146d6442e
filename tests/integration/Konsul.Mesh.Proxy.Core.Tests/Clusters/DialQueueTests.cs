using Konsul.Mesh.Proxy.Core.Clusters.Dialing;

namespace Konsul.Mesh.Proxy.Core.Tests.Clusters;

public sealed class DialQueueTests
{
    private readonly DialQueue _queue = new();
    private readonly TaskCompletionSource<Stream> _handshakes = new();
    private int _dials;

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

    private async Task<Stream> DialAsync(bool hasLeft) => await _queue.DialAsync(
        () =>
        {
            Interlocked.Increment(ref _dials);
            return _handshakes.Task;
        },
        () => hasLeft);
}
