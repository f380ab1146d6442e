namespace Konsul.Mesh.Transport.Buffers;

/// <summary>
/// Delays the TLS handshakes of clients until the buffer budget has room for their first requests. After the handshake, nothing stops a
/// client from filling its socket and TLS buffers. Reservations delay only other handshakes, never requests on open connections.
/// </summary>
public sealed class HandshakeQueue(BufferBudget budget, TimeProvider time) : IDisposable
{
    /// <summary>The longest that a client without a request keeps its reservation.</summary>
    public static readonly TimeSpan ReservationTimeout = TimeSpan.FromSeconds(2);

    /// <summary>About what a stalled upload holds: OpenSSL's state, records, and a full receive buffer or HTTP/2 window.</summary>
    private const int Cost = 384 * 1024;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);
    private readonly SemaphoreSlim _turn = new(1);
    private long _reserved;

    /// <summary>Waits for room, in order of arrival, and reserves it until <paramref name="firstRequest"/> completes.</summary>
    /// <exception cref="OperationCanceledException">There was no room for <see cref="AdmissionQueue.Timeout"/>.</exception>
    public async Task EnterAsync(Task firstRequest)
    {
        using var timeout = new CancellationTokenSource(AdmissionQueue.Timeout, time);
        await _turn.WaitAsync(timeout.Token).ConfigureAwait(false);
        try
        {
            while (!await HasRoomAsync(timeout.Token).ConfigureAwait(false))
            {
                await Task.Delay(PollInterval, time, timeout.Token).ConfigureAwait(false);
            }

            _ = ReserveAsync(firstRequest);
        }
        finally
        {
            _turn.Release();
        }
    }

    public void Dispose() => _turn.Dispose();

    /// <summary>Passes through the admission queue, so that stalled streams are reset for a handshake as they are for a request.</summary>
    private async ValueTask<bool> HasRoomAsync(CancellationToken cancellation)
    {
        if (!await budget.Admission.EnterAsync(holdsData: false, cancellation).ConfigureAwait(false))
        {
            return false;
        }

        budget.Admission.Leave();
        return Volatile.Read(ref _reserved) is var reserved && (reserved == 0 || budget.HasRoomFor(budget.Expected + reserved));
    }

    private async Task ReserveAsync(Task firstRequest)
    {
        Interlocked.Add(ref _reserved, Cost);
        await firstRequest.WaitAsync(ReservationTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Interlocked.Add(ref _reserved, -Cost);
    }
}
