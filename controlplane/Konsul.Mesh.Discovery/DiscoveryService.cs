using System.Collections.Concurrent;
using System.Collections.Immutable;
using Grpc.Core;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Streams;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.State;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Discovery;

/// <summary>The server end of the discovery stream, fed by this server's own applied state. Dispose it before the listener stops.</summary>
public sealed class DiscoveryService : Wire.V1.Discovery.DiscoveryBase, IAsyncDisposable
{
    private readonly ConcurrentDictionary<ProxyStream, Task> _streams = new();
    private readonly CancellationTokenSource _stopping = new();
    private volatile StreamContext _context;

    /// <param name="remote">Null where there is no other datacenter.</param>
    public DiscoveryService(StateStore store, DiscoveryOptions options, TimeProvider time, ILoggerFactory loggers, IRemoteServices? remote = null)
    {
        _context = new StreamContext(store, options, new ResourceCache(), remote ?? NoRemoteServices.Instance, new DiscoveryMeter(), time, loggers.CreateLogger("Konsul.Mesh.Discovery"));
        store.Changed += OnChanged;
    }

    public DiscoveryOptions Options => _context.Options;

    public IStreamGate? Gate { get; init; }

    /// <summary>The open streams, oldest first.</summary>
    public ImmutableArray<ConnectedProxy> ConnectedProxies => OldestFirst(_streams.Keys.Select(stream => stream.Describe()));

    /// <summary>The same, with the index of this server's state on each proxy that has accepted all of its part of that state.</summary>
    public ImmutableArray<ConnectedProxy> ProxiesWithSyncedIndex()
    {
        // Every change up to this index must have reached the streams before they are asked.
        var index = _context.Store.AnnouncedView.Index;
        _context.Entries.CatchUp();
        return OldestFirst(_streams.Keys.Select(stream => stream.Describe() with { SyncedIndex = stream.IsSynced ? index : 0 }));
    }

    /// <summary>How many proxies are connected, and how many of them have not accepted the trust bundle of this server's state.</summary>
    public (int Connected, int Behind) TrustBundleHolders()
    {
        var view = _context.Store.View;
        var streams = _streams.Keys.ToList();
        if (view.Ca is not { } ca)
        {
            return (streams.Count, streams.Count);
        }

        var version = _context.Cache.TrustBundle(view, TrustDomain.ForCluster(ca.ClusterId), _context.Options.AllowsTls12).Version;
        return (streams.Count, streams.Count(s => s.HeldTrustBundle != version));
    }

    /// <summary>
    /// Ends every stream and drops what they share, because all of it derives from the options and from the access of each token. Proxies
    /// keep their configuration and reconnect. Call it on the log's loop.
    /// </summary>
    public void Restart(DiscoveryOptions options)
    {
        var old = _context;
        _context = new StreamContext(old.Store, options, new ResourceCache(), old.Remote, old.Meter, old.Time, old.Log);
        _ = old.Replaced.CancelAsync();
    }

    public override Task StreamDeltas(
        IAsyncStreamReader<DeltaRequest> requestStream, IServerStreamWriter<DeltaResponse> responseStream, ServerCallContext context) =>
        ServeAsync(requestStream, responseStream, context, EndpointVisibility.Unlimited);

    /// <summary>Serves a stream whose endpoints are filtered by the caller's access.</summary>
    public async Task ServeAsync(
        IAsyncStreamReader<DeltaRequest> requestStream, IServerStreamWriter<DeltaResponse> responseStream, ServerCallContext context,
        EndpointVisibility visibility)
    {
        var shared = _context;
        using var cancellation =
            CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, _stopping.Token, shared.Replaced.Token);
        if (!await requestStream.MoveNext(cancellation.Token))
        {
            return;
        }

        var first = requestStream.Current;
        var reason = first.Node is null ? "must be set in the first request" : Names.CheckId(first.Node.ProxyId);
        if (reason is not null)
        {
            throw new RpcException(new Status(StatusCode.InvalidArgument, $"node.proxy_id {reason}."));
        }

        var stream = new ProxyStream(shared, first, visibility, responseStream);
        Gate?.Enter(stream.Name.Node, stream.Name.ProxyId, first.HonorsPushback);
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _streams[stream] = ended.Task;
        _context.Meter.StreamOpened();
        try
        {
            await stream.RunAsync(first, requestStream, cancellation.Token);
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, "The server is shutting down."));
        }
        catch (OperationCanceledException) when (shared.Replaced.IsCancellationRequested)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, "The cluster's security settings have changed."));
        }
        catch (Exception e) when (e is IOException
            || (e is InvalidOperationException && context.CancellationToken.IsCancellationRequested))
        {
            // The proxy went away during a read or a write, which is not a server error.
            throw new RpcException(Status.DefaultCancelled);
        }
        finally
        {
            _context.Meter.StreamClosed();
            Gate?.Leave(stream.Name.Node, stream.Name.ProxyId);
            _streams.TryRemove(stream, out _);
            ended.SetResult();
        }
    }

    public async ValueTask DisposeAsync()
    {
        _context.Store.Changed -= OnChanged;
        await _stopping.CancelAsync();
        await Task.WhenAll(_streams.Values);
        _context.Meter.Dispose();
    }

    private static ImmutableArray<ConnectedProxy> OldestFirst(IEnumerable<ConnectedProxy> proxies) =>
    [
        .. proxies.OrderBy(p => p.ConnectedSince).ThenBy(p => p.Node, StringComparer.Ordinal).ThenBy(p => p.ProxyId, StringComparer.Ordinal),
    ];

    private void OnChanged(StateChange change)
    {
        _context.Cache.Publish(change);
        _context.Services.Publish(change);
        _context.Entries.Publish(change);
    }
}
