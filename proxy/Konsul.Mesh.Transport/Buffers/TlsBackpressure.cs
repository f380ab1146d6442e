using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>Delays the handshakes and uploads of TLS clients, whose buffers the budget sees only once they are allocated.</summary>
public sealed class TlsBackpressure(BufferBudget budget, TimeProvider time) : IDisposable
{
    /// <summary>The longest that a client without a request keeps its reservation.</summary>
    public static readonly TimeSpan ReservationTimeout = TimeSpan.FromSeconds(2);

    /// <summary>About what a stalled upload holds: OpenSSL's state, records, and a full receive buffer or HTTP/2 window.</summary>
    private const int Cost = 384 * 1024;

    /// <summary>Longer than the monitor takes to reset a stalled socket, and shorter than the timeout of Kestrel's pings.</summary>
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);
    private readonly SemaphoreSlim _turn = new(1);
    private long _reserved;

    /// <summary>The bytes set aside for handshakes. They delay only other handshakes, never requests on open connections.</summary>
    public long Reserved => Volatile.Read(ref _reserved);

    /// <summary>Whether the budget has room for another reservation.</summary>
    public bool HasRoom => Reserved is var reserved && (reserved == 0 || budget.HasRoomFor(budget.Expected + reserved));

    /// <summary>Waits for room, in order of arrival, and reserves it as <see cref="Reserve"/> does.</summary>
    /// <exception cref="OperationCanceledException">There was no room for <see cref="AdmissionQueue.Timeout"/>.</exception>
    public async Task BeginHandshakeAsync(Task firstRequest)
    {
        using var timeout = new CancellationTokenSource(AdmissionQueue.Timeout, time);
        await _turn.WaitAsync(timeout.Token);
        try
        {
            // It passes through the admission queue, so that stalled streams are reset for a handshake as they are for a request.
            while (!await budget.Admission.PassAsync(timeout.Token) || !HasRoom)
            {
                await Task.Delay(PollInterval, time, timeout.Token);
            }

            Reserve(firstRequest);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Sets memory aside for a handshake, until <paramref name="firstRequest"/> completes or the reservation times out.</summary>
    public void Reserve(Task firstRequest) => _ = ReserveAsync(firstRequest);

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

    private async Task ReserveAsync(Task firstRequest)
    {
        Interlocked.Add(ref _reserved, Cost);
        await firstRequest.WaitAsync(ReservationTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Interlocked.Add(ref _reserved, -Cost);
    }
}
