using System.ComponentModel;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Loops;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Transport.Tests.Loops;

public sealed class LazyLoopsTests : IAsyncDisposable
{
    private readonly RecordingLogger _log = new(LogLevel.Warning);
    private readonly ManualTimeProvider _time = new();
    private readonly EventLoops _loops;

    public LazyLoopsTests() => _loops = new EventLoops(new EventLoopOptions { Count = 64, Time = _time }, _log);

    public ValueTask DisposeAsync() => _loops.DisposeAsync();

    [Fact]
    public async Task Loops_OfALargeNode_StartOnlyWhenTheyGetWork()
    {
        _time.Advance(TimeSpan.FromSeconds(3));
        Assert.Equal([0], Enumerable.Range(0, 100).Select(number => _loops.For(number).Index).Distinct());
        Assert.Single(_loops.Started);

        var spread = _loops.NextRoundRobin();

        Assert.True(await spread.RunAsync(() => spread.IsCurrent));
        Assert.Equal([0, 1], _loops.Started.Select(loop => loop.Index));
    }

    [Fact]
    public async Task Loop_ThatManyThreadsAskFor_StartsOnce()
    {
        var loops = await Task.WhenAll(Enumerable.Range(0, 16).Select(_ => Task.Run(() => _loops.All[5])));

        Assert.Equal(5, Assert.Single(loops.Distinct()).Index);
    }

    [Fact]
    public async Task Loop_ThatIsAskedForAfterTheEnd_DoesNotStart()
    {
        await _loops.DisposeAsync();

        Assert.Equal(0, _loops.NextRoundRobin().Index);
        Assert.Single(_loops.Started);
    }

    [Fact]
    public void Loop_ThatCannotStart_IsReplacedByTheFirstUntilARetry()
    {
        const int TooManyOpenFiles = 24;
        var hasDescriptors = false;
        var lazy = new LazyLoops(3, i => i == 0 || hasDescriptors ? _loops.All[i] : throw new Win32Exception(TooManyOpenFiles), _log);

        Assert.Equal([0, 0, 0], lazy.Select(loop => loop.Index));
        Assert.Single(_log.Messages);
        hasDescriptors = true;
        lazy.RetryStarting();
        Assert.Equal([0, 1, 2], lazy.Select(loop => loop.Index));
    }
}
