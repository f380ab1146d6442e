using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>One stay of an accepted connection in the admission queue. It has no buffers, and its socket is charged from here.</summary>
internal sealed class ParkedConnection(MemoryGate gate, GatedConnection connection, FlowKey key, Work work, BufferBudget buffers) : Waiter
{
    private readonly Lock _lock = new();
    private readonly TaskCompletionSource<bool>? _spared =
        work == Work.Unheard ? new(TaskCreationOptions.RunContinuationsAsynchronously) : null;

    private int _bytes;
    private bool _hasLeft;

    public GatedConnection Connection => connection;

    public bool IsUnheard => work == Work.Unheard;

    /// <summary>For an unheard connection that the queue has removed: whether it is still open.</summary>
    public Task<bool> WasSpared => _spared!.Task;

    /// <summary>The queue may serve or refuse it before this returns.</summary>
    public void Enter()
    {
        connection.Client.SetParked(true);
        buffers.Admission.Add(this, work, key.Client ?? FlowKey.LocalApp, key, Measure());
    }

    /// <summary>Charges it for the data that it has received by now.</summary>
    public void Update() => buffers.Admission.Resize(this, Measure());

    /// <returns>False if the queue has decided about it. Otherwise the caller does.</returns>
    public bool TryLeave()
    {
        var isRemoved = buffers.Admission.TryRemove(this);
        if (isRemoved)
        {
            Leave();
        }

        return isRemoved;
    }

    /// <summary>Ends its charge, once it is no longer in the queue.</summary>
    public void Leave()
    {
        lock (_lock)
        {
            Charge(0, unfilled: 0);
            _hasLeft = true;
        }

        connection.Client.SetParked(false);
        gate.Forget(this);
    }

    protected override Outcome TryStart(Admission admission, TimeSpan stood)
    {
        if (gate.TryServe(connection, admission, this))
        {
            return Outcome.Started;
        }

        // A client without a share waits while its connections end, as in a burst from one load balancer.
        if (stood < MemoryGate.MaxWaitForShare)
        {
            return Outcome.NotYet;
        }

        Refuse();
        return Outcome.Ended;
    }

    protected override void Refuse()
    {
        Leave();

        // The local app's connections share one flow until their requests are seen. One that has spoken since is judged by its own flow.
        var isSpared = key.Client is null && (IsUnheard || connection.IsSilent) && FirstBytes.HaveArrived(connection.Client);
        if (!isSpared)
        {
            gate.Refuse(connection, key);
        }
        else if (!IsUnheard)
        {
            _ = Task.Run(() => gate.Arrive(connection));
        }

        _spared?.TrySetResult(isSpared);
    }

    /// <returns>The bytes that it holds.</returns>
    private int Measure()
    {
        var (unread, capacity) = connection.Client.ReceiveMemory;
        lock (_lock)
        {
            if (!_hasLeft)
            {
                Charge(BufferBudget.KernelSocketCost + unread, unfilled: connection.AwaitsReply ? 0 : Math.Max(0, capacity - unread));
            }

            return _bytes;
        }
    }

    private void Charge(int bytes, int unfilled)
    {
        buffers.AddParked(bytes - _bytes, unfilled - Unfilled);
        (_bytes, Unfilled) = (bytes, unfilled);
    }
}
