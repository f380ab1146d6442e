using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Proxy.Sidecar.Capture;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Tests.Capture;

public sealed class CaptureGateTests
{
    private readonly ManualTimeProvider _time = new();
    private volatile bool _isCaptured;
    private volatile bool _isHookRunning;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Wait_WhileTheAppIsHeldBack_LastsUntilTheCapture(bool byHook)
    {
        _isHookRunning = true;
        var waiting = WaitAsync(byHook, TestContext.Current.CancellationToken);
        await PassAsync(2 * CaptureGate.HookStartTimeout);
        Assert.False(waiting.IsCompleted);

        _isCaptured = true;
        await _time.FireAsync(CaptureGate.Interval);

        await waiting.WaitAsync(Eventually.DefaultTimeout, TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Wait_HookKilled_FailsAtTheNextCheck()
    {
        _isHookRunning = true;
        var waiting = WaitAsync(byHook: true, TestContext.Current.CancellationToken);

        _isHookRunning = false;
        await _time.FireAsync(CaptureGate.Interval);

        await AssertFailsAsync(waiting);
    }

    [Fact]
    public async Task Wait_HookNeverStarts_FailsAfterAShortWhile()
    {
        var waiting = WaitAsync(byHook: true, TestContext.Current.CancellationToken);
        await PassAsync(CaptureGate.HookStartTimeout - CaptureGate.Interval);
        Assert.False(waiting.IsCompleted);

        _time.Advance(2 * CaptureGate.Interval);

        await AssertFailsAsync(waiting);
    }

    [Fact]
    public async Task Wait_Stopped_FailsWithTheCause()
    {
        using var stop = new CancellationTokenSource();
        var waiting = WaitAsync(byHook: false, stop.Token);

        await stop.CancelAsync();

        await AssertFailsAsync(waiting);
    }

    [Fact]
    public async Task Probe_WithoutTheRules_FindsNoCapture() => Assert.False(await CaptureProbe.IsCapturedAsync(TimeProvider.System));

    private static async Task AssertFailsAsync(Task waiting)
    {
        var failure = await Assert.ThrowsAsync<StartupException>(() => waiting.WaitAsync(Eventually.DefaultTimeout));
        Assert.Equal(ExitCode.Unavailable, failure.ExitCode);
        Assert.Contains("konsul-cni", failure.Message, StringComparison.Ordinal);
    }

    private Task WaitAsync(bool byHook, CancellationToken stopping) =>
        new CaptureGate(() => Task.FromResult(_isCaptured), byHook ? () => _isHookRunning : null, _time, NullLogger.Instance)
            .WaitAsync(stopping);

    /// <summary>Ends with the gate waiting for its next check.</summary>
    private async Task PassAsync(TimeSpan span)
    {
        for (var passed = TimeSpan.Zero; passed < span; passed += CaptureGate.Interval)
        {
            await _time.FireAsync(CaptureGate.Interval);
            await _time.ArmedAsync(CaptureGate.Interval);
        }
    }
}
