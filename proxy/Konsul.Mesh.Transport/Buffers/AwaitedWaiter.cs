using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>A waiter whose owner awaits the queue's decision.</summary>
internal sealed class AwaitedWaiter(AdmissionQueue queue) : Waiter
{
    /// <summary>About the head of a request.</summary>
    public const int RequestBytes = 2 * 1024;

    private readonly TaskCompletionSource<Admission?> _decision = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <inheritdoc cref="AdmissionQueue.WaitAsync" path="/returns"/>
    public async ValueTask<Admission?> WaitAsync(CancellationToken cancellation)
    {
        if (_decision.Task.IsCompleted)
        {
            return await _decision.Task;
        }

        var loop = EventLoop.Current;
        var registration = cancellation.UnsafeRegister(static waiter => ((AwaitedWaiter)waiter!).Cancel(), this);
        var admission = await _decision.Task;
        registration.Unregister();
        await new LoopSwitch(loop);
        return admission;
    }

    protected internal override Outcome TryStart(Admission admission, TimeSpan stood)
    {
        _decision.SetResult(admission);
        return Outcome.Started;
    }

    protected internal override void Refuse()
    {
        queue.CountRejected();
        _decision.SetResult(null);
    }

    private void Cancel()
    {
        if (queue.TryRemove(this))
        {
            _decision.SetResult(null);
        }
    }
}
