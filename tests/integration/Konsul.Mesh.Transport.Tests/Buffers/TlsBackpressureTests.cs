using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Tests.Buffers;

public sealed class TlsBackpressureTests : IDisposable
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);
    private readonly BufferBudget _budget = new();
    private readonly ManualTimeProvider _time = new();
    private readonly TlsBackpressure _backpressure;

    public TlsBackpressureTests()
    {
        _budget.Resize(64 << 20, otherBytes: 24 << 20);
        _backpressure = new TlsBackpressure(_budget, _time);
    }

    public void Dispose() => _backpressure.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Handshakes_BeyondTheBudget_WaitForTheFirstRequestsOrTheirTimeout(bool sendsRequests)
    {
        var requests = new TaskCompletionSource();
        var handshakes = Enumerable.Range(0, 100).Select(_ => _backpressure.BeginHandshakeAsync(requests.Task)).ToList();
        Assert.Equal(64, handshakes.Count(h => h.IsCompleted));
        Assert.True(_budget.Admission.EnterAsync(holdsData: false, default).AsTask().IsCompleted);

        if (sendsRequests)
        {
            requests.SetResult();
        }
        else
        {
            _time.Advance(TlsBackpressure.ReservationTimeout);
        }

        await _time.AdvanceUntilAsync("all begin", Step, () => handshakes.TrueForAll(h => h.IsCompletedSuccessfully));
    }

    [Fact]
    public async Task Handshake_WhileTheBudgetStaysFull_TimesOut()
    {
        _budget.AddHeld(_budget.Size);
        var handshake = _backpressure.BeginHandshakeAsync(Task.CompletedTask);
        Assert.Equal(1, _budget.Admission.Count);

        _time.Advance(AdmissionQueue.Timeout);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => handshake);
        Assert.Equal(0, _budget.Admission.Count);
    }

    [Fact]
    public async Task Throttle_PausesOnlyWhileTheBudgetIsOverdrawn()
    {
        _budget.AddHeld(_budget.Size);
        Assert.True(_backpressure.ThrottleAsync(default).AsTask().IsCompleted);

        _budget.AddHeld(_budget.Size);
        var paused = _backpressure.ThrottleAsync(default).AsTask();
        Assert.False(paused.IsCompleted);

        _budget.AddHeld(-_budget.Size);
        _time.Advance(Step);
        await paused.WaitAsync(TimeSpan.FromSeconds(30));
    }
}
