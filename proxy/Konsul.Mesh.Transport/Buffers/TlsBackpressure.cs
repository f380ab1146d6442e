using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>Delays the handshakes and uploads of TLS clients, whose buffers the budget sees only once they are allocated.</summary>
public sealed class TlsBackpressure(BufferBudget budget, TimeProvider time) : IDisposable
{
    /// <summary>The longest that a client without a request keeps its reservation.</summary>
    public static readonly TimeSpan ReservationTimeout = TimeSpan.FromSeconds(2);

    /// <summary>About what a stalled upload holds: OpenSSL's state, records, and a full receive buffer or HTTP/2 window.</summary>
    private const int Cost = 384 * 1024;
    private const int OvertakingHandshakes = 4;

    /// <summary>Longer than the monitor takes to reset a stalled socket, and shorter than the timeout of Kestrel's pings.</summary>
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);
    private readonly SemaphoreSlim _turn = new(1);
    private long _reserved;

    /// <summary>Whether the connections carry requests, which queue by themselves. TCP connections do not.</summary>
    public bool HasRequests { get; init; } = true;

    /// <summary>
    /// Waits for room, in order of arrival, and reserves it until <paramref name="firstRequest"/> completes. Reservations delay only other
    /// handshakes, never requests on open connections.
    /// </summary>
    /// <exception cref="OperationCanceledException">There was no room for <see cref="AdmissionQueue.Timeout"/>.</exception>
    public async Task BeginHandshakeAsync(Task firstRequest)
    {
        using var timeout = new CancellationTokenSource(AdmissionQueue.Timeout, time);
        await _turn.WaitAsync(timeout.Token);
        try
        {
            while (!await HasRoomAsync(timeout.Token))
            {
                await Task.Delay(PollInterval, time, timeout.Token);
            }

            _ = ReserveAsync(firstRequest);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Pauses a reader while the budget is overdrawn. Its data then stays in the socket, which the monitor can reset.</summary>
    public async ValueTask ThrottleAsync(CancellationToken cancellation)
    {
        var loop = EventLoop.Current;
        for (var pause = PollInterval; pause < MaxPause && budget.IsOverdrawn; pause *= 2)
        {
            await Task.Delay(pause, time, cancellation);
            await new LoopSwitch(loop);
        }
    }

    public void Dispose() => _turn.Dispose();

    /// <summary>Passes through the admission queue, so that stalled streams are reset for a handshake as they are for a request.</summary>
    private async ValueTask<bool> HasRoomAsync(CancellationToken cancellation)
    {
        if (!await budget.Admission.PassAsync(MayOvertake, cancellation))
        {
            return false;
        }

        var reserved = Volatile.Read(ref _reserved);
        return reserved == 0 || budget.HasRoomFor(budget.Expected + reserved) || MayOvertake();
    }

    /// <summary>A few handshakes go on while requests queue, because only its request shows whether a client needs much.</summary>
    private bool MayOvertake() =>
        HasRequests && Volatile.Read(ref _reserved) < OvertakingHandshakes * Cost && budget.Admission.HasRoomForWaiter;

    private async Task ReserveAsync(Task firstRequest)
    {
        Interlocked.Add(ref _reserved, Cost);
        await firstRequest.WaitAsync(ReservationTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Interlocked.Add(ref _reserved, -Cost);
    }
}
