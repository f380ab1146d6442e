using Konsul.Mesh.Net;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Hosting.Tests.Sockets;

public sealed class DeadlineTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly ManualTimeProvider _time = new();
    private readonly CancellationTokenSource _caller = new();

    public void Dispose() => _caller.Dispose();

    [Fact]
    public void Timeout_PassesBeforeTheCallerCancels_Expires()
    {
        using var deadline = new Deadline(Timeout, _time, _caller.Token);
        Assert.False(deadline.HasExpired);

        _time.Advance(Timeout);
        Assert.True(deadline.Token.IsCancellationRequested);
        _caller.Cancel();

        Assert.True(deadline.HasExpired);
    }

    [Fact]
    public void Caller_CancelsBeforeTheTimeout_CancelsWithoutExpiring()
    {
        using var deadline = new Deadline(Timeout, _time, _caller.Token);

        _caller.Cancel();
        Assert.True(deadline.Token.IsCancellationRequested);
        _time.Advance(Timeout);

        Assert.False(deadline.HasExpired);
    }

    [Fact]
    public void Caller_HasAlreadyCanceled_StartsCanceled()
    {
        _caller.Cancel();

        using var deadline = new Deadline(Timeout, _time, _caller.Token);

        Assert.True(deadline.Token.IsCancellationRequested);
        Assert.False(deadline.HasExpired);
    }

    [Fact]
    public void Caller_CancelsAfterDisposal_DoesNotReachTheDeadline()
    {
        var deadline = new Deadline(Timeout, _time, _caller.Token);
        var token = deadline.Token;
        deadline.Dispose();

        _caller.Cancel();

        Assert.False(token.IsCancellationRequested);
    }
}
