using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Api.InFlight;

/// <summary>The leases that one request keeps until it ends.</summary>
public sealed class RequestMemory(HttpContext http, MemoryBudgets budgets, TimeProvider time) : IDisposable
{
    /// <summary>Up to this size a body needs no lease, so that heartbeats and most writes never wait behind large ones.</summary>
    public const int SmallBodyBytes = 4 * 1024;

    /// <summary>Up to this size a result or a response needs no lease. An idle connection takes about as much.</summary>
    public const int SmallResultBytes = 16 * 1024;

    /// <summary>The objects that stand for one key in a result, without the key's bytes and its value.</summary>
    public const int BytesPerResult = 256;

    private Exchange? _exchange;
    private MemoryLease? _body;
    private MemoryLease? _result;

    public MemoryBudgets Budgets => budgets;

    /// <summary>What <see cref="ReserveResultAsync"/> has leased.</summary>
    public long ResultBytes => _result?.Bytes ?? 0;

    /// <summary>Created on first use, which most requests never get to.</summary>
    public Exchange Exchange => LazyInitializer.EnsureInitialized(ref _exchange, () => new Exchange(http, time));

    /// <summary>Waits for room before a body is read. Only the first call that needs a lease takes one.</summary>
    public async ValueTask ReserveBodyAsync(long bytes)
    {
        if (bytes > SmallBodyBytes)
        {
            _body ??= await budgets.RequestBodies.LeaseAsync(Exchange, bytes, http.RequestAborted);
        }
    }

    /// <summary>Waits for room before a result is built as a whole. Only the first call that needs a lease takes one.</summary>
    public async ValueTask ReserveResultAsync(long bytes) => _result ??= await LeaseResultAsync(bytes, http.RequestAborted);

    /// <summary>The same for one message of a stream.</summary>
    /// <returns>Null for a small one.</returns>
    public async ValueTask<MemoryLease?> LeaseResultAsync(long bytes, CancellationToken cancellation) =>
        bytes > SmallResultBytes ? await budgets.WholeResults.LeaseAsync(Exchange, bytes, cancellation) : null;

    public void Dispose()
    {
        _exchange?.End();
        _body?.Dispose();
        _result?.Dispose();
    }
}
