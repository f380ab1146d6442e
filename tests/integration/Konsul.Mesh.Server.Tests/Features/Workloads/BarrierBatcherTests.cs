using System.Threading.Channels;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Workloads;

public sealed class BarrierBatcherTests
{
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(1);

    private readonly ManualTimeProvider _time = new();
    private readonly Channel<TaskCompletionSource> _started = Channel.CreateUnbounded<TaskCompletionSource>();
    private readonly BarrierBatcher _batcher;

    public BarrierBatcherTests()
    {
        _batcher = new BarrierBatcher(Start, _time);
        for (var i = 0; i < BarrierBatcher.ImmediatePerSecond; i++)
        {
            _ = _batcher.WaitAsync(CancellationToken.None);
            Assert.True(_started.Reader.TryRead(out _));
        }
    }

    [Fact]
    public async Task Wait_ManyCallers_ShareOneBarrierAndItsFailure()
    {
        var callers = Enumerable.Range(0, 100).Select(_ => _batcher.WaitAsync(CancellationToken.None)).ToList();
        Assert.Equal(0, _started.Reader.Count);

        (await NextAsync()).SetException(new IOException("no leader"));

        foreach (var caller in callers)
            await Assert.ThrowsAsync<IOException>(() => caller.WaitAsync(Deadline));
        Assert.Equal(0, _started.Reader.Count);
    }

    [Fact]
    public async Task Wait_WhileABarrierRuns_GetsALaterOne()
    {
        var early = _batcher.WaitAsync(CancellationToken.None);
        var running = await NextAsync();

        var late = _batcher.WaitAsync(CancellationToken.None);
        running.SetResult();
        await early.WaitAsync(Deadline);

        Assert.False(late.IsCompleted);
        (await NextAsync()).SetResult();
        await late.WaitAsync(Deadline);
    }

    private Task Start(CancellationToken cancellationToken)
    {
        var barrier = new TaskCompletionSource();
        _started.Writer.TryWrite(barrier);
        return barrier.Task;
    }

    private Task<TaskCompletionSource> NextAsync()
    {
        _time.Advance(BarrierBatcher.Window);
        return _started.Reader.ReadAsync().AsTask().WaitAsync(Deadline);
    }
}
