using System.Security.Authentication;
using Grpc.Core;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.Wire.PeeringV1;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Peerings;

/// <summary>One authenticated stream, the same on the dialer and the acceptor: it sends the exports and stores the imports.</summary>
internal sealed class PeeringStream(
    ServerContext server, StreamRegistry registry, PeeringMetrics metrics, IAsyncStreamReader<PeerUpdate> input,
    IAsyncStreamWriter<PeerUpdate> output)
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(6);

    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(1);

    /// <summary>Keeps a sender below the receiver's <see cref="PeerRates"/>, and joins a burst of changes.</summary>
    private static readonly TimeSpan Coalesce = TimeSpan.FromMilliseconds(50);

    private readonly ReplicatedState _state = server.State;
    private readonly TimeProvider _time = server.Time;
    private readonly ILogger _log = server.Logger<PeeringStream>();
    private readonly OpenStream _status = new() { Session = $"{Guid.NewGuid()}" };
    private volatile TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ExportTracker? _exports;
    private volatile bool _isRestored;
    private ulong _trustedRoots;

    public static bool IsFailure(Exception e) =>
        e is RpcException or ApiException or IOException or InvalidDataException or TimeoutException or OperationCanceledException;

    public static string Describe(Exception e) => e switch
    {
        RpcException { Status.DebugException: { } cause } => Describe(cause.GetBaseException()),
        AuthenticationException => "the server's certificate is not valid under the peer's roots; check the clocks, or use a new token",
        RpcException rpc => rpc.Status.Detail,
        TimeoutException => "the peer does not respond",
        OperationCanceledException => "the connection timed out or was closed",
        _ => e.Message,
    };

    /// <summary>Runs until the stream ends, and records why.</summary>
    /// <param name="authenticated">The peering whose secret the dialer has presented.</param>
    public async Task RunAsync(Peering authenticated, CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation, server.Clients.Closing);
        var peering = authenticated with { Session = _status.Session };
        Task[] loops = [];
        registry.Open[_status.Session] = _status;
        _state.Changed += OnChanged;
        try
        {
            await _state.EditPeeringAsync(
                peering.Name, now => now?.Secret == peering.Secret ? now with { Session = peering.Session } : null, stop.Token);
            await GreetAsync(peering, stop.Token);
            loops = [SendAsync(peering, stop.Token), ReceiveAsync(peering, stop.Token), AcknowledgeRootsAsync(peering, stop.Token)];
            await await Task.WhenAny(loops);
        }
        catch (Exception e) when (IsFailure(e))
        {
            await stop.CancelAsync();
            await Task.WhenAll(loops).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var failed = await _state.EditPeeringAsync(peering, p => PeeringWrites.Failed(p, Describe(e)), server.Clients.Closing);
            if (failed is not null)
                _log.LogWarning("The stream to peer {Peer} ended: {Reason}", peering.Name, failed.Error);
        }
        finally
        {
            _state.Changed -= OnChanged;
            registry.Open.TryRemove(_status.Session, out _);
            await stop.CancelAsync();
            await Task.WhenAll(loops).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task GreetAsync(Peering peering, CancellationToken cancellation)
    {
        var held = _state.View.Peerings.Imports(peering.Name)
            .Select(import => new HeldService { Name = import.Name, Version = import.Version, Size = (uint)import.Size });

        // Concurrently, because both lists may exceed the flow control windows.
        var reading = ReadAsync(peering, cancellation);
        await Task.WhenAll(reading, output.WriteAsync(new() { Held = { held } }, cancellation).WaitAsync(Timeout, _time, cancellation));
        _exports = new ExportTracker(peering.Name, (await reading).Held.Take(ImportLimits.MaxServices));
        _log.LogInformation("Opened a stream to peer {Peer}", peering.Name);
    }

    /// <summary>
    /// Keeps the peer's copy of our exports current. Each round sends the services that changed since the last one, and then sleeps until
    /// the next change. Once per <see cref="Heartbeat"/> it sends a message even if nothing changed, because the peer ends a stream that is
    /// silent for <see cref="Timeout"/>. That message also has our roots and gateways if they differ from those sent last.
    /// </summary>
    /// <remarks>
    /// No change is missed, because each round replaces its wake-up signal before it reads the state. No stale state is sent for long,
    /// because a server without a leader ends the stream, and the dialer then tries another server.
    /// </remarks>
    private async Task SendAsync(Peering peering, CancellationToken cancellation)
    {
        var exports = _exports!;
        SentHeartbeat? lastHeartbeat = null;
        while (IsCurrent(peering, _state.View))
        {
            if (_isRestored || _state.Log.Status.Leader.Length == 0)
                throw new IOException("this server lost its leader, or restored a snapshot");

            _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
            var update = exports.Next(_state.Store);
            var hasChanges = update.Services.Count > 0 || update.Removed.Count > 0;
            var isHeartbeatDue = lastHeartbeat is null || _time.GetElapsedTime(lastHeartbeat.Timestamp) >= Heartbeat;
            if (isHeartbeatDue)
            {
                var heartbeat = NextHeartbeat(lastHeartbeat);
                if (!heartbeat.Mesh.Equals(lastHeartbeat?.Mesh))
                    update.Mesh = heartbeat.Mesh;
                lastHeartbeat = heartbeat;
            }

            if (hasChanges || isHeartbeatDue)
            {
                update.TrustedRoots = Volatile.Read(ref _trustedRoots);
                await output.WriteAsync(update, cancellation);
                _status.LastSendMs = _time.GetUtcNow().ToUnixTimeMilliseconds();
            }

            await Task.Delay(Coalesce, _time, cancellation);
            if (!exports.HasPending)
                await _changed.Task.WaitAsync(Heartbeat, _time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var isDeleted = _state.View.Peerings.Find(peering.Name)?.Id != peering.Id;
        if (isDeleted)
        {
            // The peer closes the stream. Closing it here could discard the message.
            await output.WriteAsync(new() { Terminated = true }, cancellation);
            await Task.Delay(Timeout, _time, cancellation);
        }
    }

    /// <summary>False once the peering is deleted or has a new secret, or another stream has replaced this one.</summary>
    private static bool IsCurrent(Peering peering, StateView view) => PeeringWrites.Continues(peering, view.Peerings.Find(peering.Name));

    /// <summary>Finding the gateways scans the catalog, so it is done only for a heartbeat, and only if the state has changed.</summary>
    private SentHeartbeat NextHeartbeat(SentHeartbeat? last)
    {
        var view = _state.View;
        var mesh = last is not null && last.StateIndex == view.Index ? last.Mesh : MeshMapping.Own(view, server.Datacenter);
        return new SentHeartbeat(mesh, view.Index, _time.GetTimestamp());
    }

    private async Task ReceiveAsync(Peering peering, CancellationToken cancellation)
    {
        var imports = new ImportWriter(_state, peering, registry.RatesOf(peering.Name));
        while (await ReadAsync(peering, cancellation) is { Terminated: false } update)
        {
            _status.TrustedRoots = update.TrustedRoots;
            await imports.ApplyAsync(update, cancellation);
        }

        _log.LogWarning("Peer {Peer} has deleted the peering", peering.Name);
        await _state.EditPeeringAsync(peering, PeeringWrites.Terminated, server.Clients.Closing);
    }

    /// <summary>
    /// Tells the peer, through the sender, which of its roots our proxies trust, so that it can finish a root rotation. It also ends a
    /// replaced stream whose sender is blocked, because the peer does not read.
    /// </summary>
    private async Task AcknowledgeRootsAsync(Peering peering, CancellationToken cancellation)
    {
        for (var view = _state.View; IsCurrent(peering, view); view = _state.View)
        {
            var peerRoots = view.Peerings.Find(peering.Name)!.Mesh!.Roots;
            var digest = MeshMapping.Digest(peerRoots);
            if (digest != _trustedRoots && await registry.HavePeerRootsAsync(view, cancellation))
                Volatile.Write(ref _trustedRoots, digest);
            await Task.Delay(Heartbeat, _time, cancellation);
        }

        await Task.Delay(Timeout, _time, cancellation);
    }

    private async Task<PeerUpdate> ReadAsync(Peering peering, CancellationToken cancellation)
    {
        if (!await input.MoveNext(cancellation).WaitAsync(Timeout, _time, CancellationToken.None))
            throw new IOException("the peer closed the stream");

        _status.LastReceiveMs = _time.GetUtcNow().ToUnixTimeMilliseconds();
        metrics.Received(peering.Name, input.Current.CalculateSize());
        return input.Current;
    }

    private void OnChanged(StateChange change)
    {
        _isRestored |= change.Restored;
        if (_exports?.Note(change) == true || change.Topics.Contains(Topic.Peerings))
            _changed.TrySetResult();
    }

    /// <param name="Mesh">Our roots and gateways, as the peer knows them after this heartbeat.</param>
    /// <param name="StateIndex">The index of the state that they were read from.</param>
    private sealed record SentHeartbeat(MeshInfo Mesh, ulong StateIndex, long Timestamp);
}
