using System.Diagnostics.CodeAnalysis;
using System.Net;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Net;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Api.InFlight;

/// <summary>
/// Bounds the bytes that requests hold for one purpose. A request that does not fit waits, and the client addresses take turns. One address
/// gets at most half, so its stalled requests cannot hold up the others. A lease larger than the budget is granted when it is the only one.
/// A request whose client stalls while it holds a lease is aborted: soon if others wait for its bytes, and otherwise late.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The timer is disposed with the last lease.")]
public sealed class MemoryBudget(long limit, TimeProvider time)
{
    public static readonly TimeSpan PatienceWhileOthersWait = TimeSpan.FromSeconds(5);

    /// <summary>A stalled response also keeps the state that it lists from being collected.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan SweepInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly HashSet<MemoryLease> _leases = [];
    private readonly Dictionary<IPAddress, long> _heldBy = [];
    private readonly RoundRobinQueue<IPAddress, Waiter> _waiting = new();
    private long _held;
    private long _waitingBytes;
    private ITimer? _sweeps;

    /// <summary>The request with the next turn waits for room, and not merely for its own client's share.</summary>
    private bool _isFull;

    public long Limit => limit;

    /// <summary>Limits what waiting requests hold in the listener's buffers. The client with the most of them loses its newest.</summary>
    public long MaxWaitingBytes { get; init; } = long.MaxValue;

    public (long HeldBytes, int Waiting) Usage
    {
        get
        {
            lock (_lock)
            {
                return (_held, _waiting.Count);
            }
        }
    }

    /// <returns>Null if the request would have to wait.</returns>
    public MemoryLease? TryLease(Exchange exchange, long bytes)
    {
        lock (_lock)
        {
            var isNext = !_isFull && _waiting.CountOf(exchange.Client) == 0;
            return isNext && IsWithinShare(exchange.Client, bytes) && HasRoom(bytes) ? Grant(exchange, bytes) : null;
        }
    }

    /// <exception cref="ApiException">429: too many requests wait.</exception>
    public async ValueTask<MemoryLease> LeaseAsync(Exchange exchange, long bytes, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        if (TryLease(exchange, bytes) is { } lease)
        {
            return lease;
        }

        var waiter = new Waiter(exchange, bytes);
        lock (_lock)
        {
            waiter.Place = _waiting.Add(exchange.Client, waiter);
            _waitingBytes += waiter.BufferedBytes;
            if (_waitingBytes > MaxWaitingBytes)
            {
                RefuseNewestOfBusiest();
            }

            Admit();
        }

        await using var registration = cancellation.Register(() => Cancel(waiter, cancellation));
        return await waiter.Task;
    }

    internal void Resize(MemoryLease lease, long bytes)
    {
        lock (_lock)
        {
            Charge(lease.Holder.Client, bytes - lease.Bytes);
            lease.Bytes = bytes;
            Admit();
        }
    }

    internal void Return(MemoryLease lease)
    {
        lock (_lock)
        {
            if (!_leases.Remove(lease))
            {
                return;
            }

            Charge(lease.Holder.Client, -lease.Bytes);
            Admit();
            if (_leases.Count == 0)
            {
                _sweeps?.Dispose();
                _sweeps = null;
            }
        }
    }

    private bool HasRoom(long bytes) => _held == 0 || _held + bytes <= limit;

    private bool IsWithinShare(IPAddress client, long bytes) => !_heldBy.TryGetValue(client, out var held) || held + bytes <= limit / 2;

    /// <summary>A client that has its share is passed over. Otherwise the turns are strict, so that a large lease cannot starve.</summary>
    private void Admit()
    {
        _isFull = false;
        for (var passedOver = 0; passedOver < _waiting.ClientCount && !_isFull;)
        {
            var next = _waiting.FirstOf(_waiting.Clients.First())!;
            if (!IsWithinShare(next.Exchange.Client, next.Bytes))
            {
                _waiting.TakeTurn();
                passedOver++;
            }
            else if (HasRoom(next.Bytes))
            {
                _waiting.TakeTurn();
                Remove(next);
                next.SetResult(Grant(next.Exchange, next.Bytes));
                passedOver = 0;
            }
            else
            {
                _isFull = true;
            }
        }
    }

    private MemoryLease Grant(Exchange exchange, long bytes)
    {
        var lease = new MemoryLease(this, exchange, bytes);
        _leases.Add(lease);
        Charge(exchange.Client, bytes);
        if (_sweeps is null)
        {
            // The timer outlives this request, and must not keep its async-local values.
            using var flow = ExecutionContext.SuppressFlow();
            _sweeps = time.CreateTimer(_ => AbortStalled(), null, SweepInterval, SweepInterval);
        }

        return lease;
    }

    private void Charge(IPAddress client, long bytes)
    {
        _held += bytes;
        _heldBy[client] = _heldBy.GetValueOrDefault(client) + bytes;
        if (_heldBy[client] == 0)
        {
            _heldBy.Remove(client);
        }
    }

    private bool Remove(Waiter waiter)
    {
        var wasWaiting = _waiting.Remove(waiter.Exchange.Client, waiter.Place!);
        _waitingBytes -= wasWaiting ? waiter.BufferedBytes : 0;
        return wasWaiting;
    }

    private void Cancel(Waiter waiter, CancellationToken cancellation)
    {
        lock (_lock)
        {
            if (Remove(waiter))
            {
                waiter.SetCanceled(cancellation);
                Admit();
            }
        }
    }

    private void RefuseNewestOfBusiest()
    {
        var newest = _waiting.LastOf(_waiting.BusiestClient!)!;
        Remove(newest);
        newest.SetException(new ApiException(
            StatusCodes.Status429TooManyRequests, "too many large requests are waiting, try again later or against a different server"));
    }

    private void AbortStalled()
    {
        List<(Exchange Holder, bool IsInTheWay)> holders;
        lock (_lock)
        {
            holders = [.. _leases.Select(lease => (lease.Holder, _isFull || _waiting.CountOf(lease.Holder.Client) > 0))];
        }

        foreach (var (holder, isInTheWay) in holders)
        {
            if (holder.StalledFor >= (isInTheWay ? PatienceWhileOthersWait : Patience))
            {
                holder.Abort();
            }
        }
    }

    private sealed class Waiter(Exchange exchange, long bytes)
        : TaskCompletionSource<MemoryLease>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public Exchange Exchange => exchange;

        public long Bytes => bytes;

        public long BufferedBytes => Math.Min(bytes, MemoryBudgets.ReadAheadBytes);

        public LinkedListNode<Waiter>? Place { get; set; }
    }
}
