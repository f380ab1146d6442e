using Konsul.Mesh.Proxy.Core.Gateways.Ingress;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Tests.Gateways;

public sealed class UploadThrottleTests
{
    private const int MiB = 1024 * 1024;

    private readonly BufferBudget _budget = new();
    private readonly ManualTimeProvider _time = new();

    public UploadThrottleTests() => _budget.Resize(64 * MiB, otherBytes: 28 * MiB);

    [Fact]
    public void Upload_BelowTheLevelOfResets_DoesNotPause()
    {
        _budget.AddHeld(30 * MiB);

        Assert.True(PauseAsync().IsCompleted);
    }

    [Fact]
    public async Task Pause_EndsOnceMemoryIsFree()
    {
        _budget.AddHeld(33 * MiB);
        var pausing = PauseAsync();
        Assert.False(pausing.IsCompleted);

        _budget.AddHeld(-33 * MiB);
        _time.Advance(TimeSpan.FromMilliseconds(10));

        await pausing.WaitAsync(Eventually.DefaultTimeout);
    }

    [Fact]
    public async Task Pause_WhileMemoryStaysShort_EndsAllTheSame()
    {
        _budget.AddHeld(33 * MiB);
        var pausing = PauseAsync();

        await _time.AdvanceUntilAsync("the pause ends", TimeSpan.FromSeconds(2), () => pausing.IsCompleted);

        Assert.Equal((true, Pressure.Reset), (pausing.IsCompletedSuccessfully, _budget.Pressure));
    }

    private Task PauseAsync() => new UploadThrottle(_budget, _time).PauseAsync(CancellationToken.None).AsTask();
}
