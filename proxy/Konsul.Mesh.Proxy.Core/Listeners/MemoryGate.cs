using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>
/// Decides when a listener's new connections fit into the memory limit (docs/internals/memory.md). While its accept loop waits here,
/// further clients stay in the backlog, where they cost this process nothing.
/// </summary>
internal sealed class MemoryGate(BufferBudget buffers, ConnectionShares shares, BoundMetrics bounds, TimeProvider time)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <summary>How long the client that holds the most may keep the others in the backlog.</summary>
    private static readonly TimeSpan MaxWaitForShare = TimeSpan.FromSeconds(2);

    /// <summary>Timestamp since which no client that lacked a share has been given one by waiting.</summary>
    private long? _refusingSince;

    private bool IsCrowded => buffers.StopsAccepting || buffers.IsFull;

    /// <summary>Waits until the listener may serve a connection that it has accepted.</summary>
    /// <returns>To be disposed when the connection ends; null if it is refused.</returns>
    public async ValueTask<IDisposable?> EnterAsync(
        ListenerState listener, IConnectionHandler handler, SocketStream client, CancellationToken stopping)
    {
        var model = listener.Model;
        if (!buffers.IsLimited || !model.Exposed.IsEmpty)
        {
            return ConnectionShares.Untracked;
        }

        // The app is one client, so its connections just wait. A peer is known only after its handshake.
        var isLocal = model is { AcceptsPeers: false, Ingress: null };
        while (!stopping.IsCancellationRequested && ((isLocal && IsCrowded) || !await HasBuffersAsync(listener, handler, client, stopping)))
        {
            await PauseAsync(stopping);
        }

        return model.Ingress is null && !model.IsSniPassthrough
            ? ConnectionShares.Untracked
            : await WaitForShareAsync(model, client, stopping);
    }

    /// <summary>For a peer's connection after its handshake, or for a TCP stream of its link.</summary>
    /// <inheritdoc cref="ConnectionShares.TryAdd"/>
    public IDisposable? TryAddPeer(ClientKey client, int cost, Action abort)
    {
        var share = buffers.IsLimited ? TryAdd(client, cost, buffers.IsFull, abort) : ConnectionShares.Untracked;
        bounds.Memory.Inc(share is null ? 1 : 0);
        return share;
    }

    private IDisposable? TryAdd(ClientKey client, int cost, bool isShort, Action abort) => shares.TryAdd(client, cost, isShort, () =>
    {
        bounds.Memory.Inc();
        abort();
    });

    /// <summary>A peer's handshake would time out in the queue, and its requests queue by themselves.</summary>
    private ValueTask<bool> HasBuffersAsync(
        ListenerState listener, IConnectionHandler handler, SocketStream client, CancellationToken stopping) =>
        listener.Model.AcceptsPeers && !buffers.IsExhausted
            ? new ValueTask<bool>(true)
            : buffers.Admission.PassAsync(
                () => buffers.Admission.HasRoomForWaiter && handler.QueuesItsRequest(listener.Model, client), stopping);

    /// <summary>
    /// A client without a share waits while connections end, as in a burst from one load balancer. If none does, it is holding idle ones,
    /// and is refused at once until there is room again.
    /// </summary>
    private async ValueTask<IDisposable?> WaitForShareAsync(ListenerModel model, SocketStream client, CancellationToken stopping)
    {
        var (key, cost) = (ClientKey.Of(client), model.Ingress?.Tls is null ? ConnectionShares.PlainCost : ConnectionShares.TlsCost);
        for (var hasWaited = false; ; hasWaited = true)
        {
            var isShort = model.IsSniPassthrough ? buffers.IsFull : IsCrowded;
            if (TryAdd(key, cost, isShort, client.Reset) is { } share)
            {
                _refusingSince = hasWaited || !isShort ? null : _refusingSince;
                return share;
            }

            if (stopping.IsCancellationRequested || time.GetElapsedTime(_refusingSince ??= time.GetTimestamp()) >= MaxWaitForShare)
            {
                return null;
            }

            await PauseAsync(stopping);
        }
    }

    private async Task PauseAsync(CancellationToken stopping) =>
        await Task.Delay(Pause, time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
