using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Threading.Channels;
using Grpc.Core;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Discovery.Streams;

/// <summary>
/// The loop of one stream. It alone touches the session; requests come through a bounded queue, changes through a watch. A slow proxy does
/// not block others: it gets one response per type at a time, computed from the newest state.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore never creates a wait handle, and RunAsync disposes the rest.")]
internal sealed class ProxyStream(
    StreamContext context, DeltaRequest first, EndpointVisibility visibility, IServerStreamWriter<DeltaResponse> writer)
{
    private const int QueuedRequests = 32;

    private static readonly WriteOptions Buffered = new(WriteFlags.BufferHint);

    private readonly ProxyNode _proxy = first.Node;
    private readonly StreamSubscriptions _subscribed = new(context, visibility, first);
    private readonly DateTimeOffset _since = context.Time.GetUtcNow();
    private readonly string _node =
        ProxyNodes.Resolve(context.Store.View, first.Node.Node, first.Node.ProxyId, context.Options.NodeName, first.Node.Host);
    private readonly Channel<DeltaRequest> _requests = Channel.CreateBounded<DeltaRequest>(QueuedRequests);
    private readonly SemaphoreSlim _writeLock = new(1);
    private volatile bool _isAccepted;
    private ProxyTranslation? _translation;
    private IReadOnlySet<RemoteService> _remote = ImmutableHashSet<RemoteService>.Empty;
    private IDisposable? _following;
    private volatile string? _trustBundle;
    private volatile SettingsReport _settings = new();
    private volatile SyncPoint? _syncPoint;

    /// <summary>The version of the trust bundle that the proxy has accepted; null before. From any thread.</summary>
    public string? HeldTrustBundle => _trustBundle;

    public (string Node, string ProxyId) Name => (_node, _proxy.ProxyId);

    /// <summary>Whether the proxy has accepted every change that has been announced to the stream. From any thread.</summary>
    public bool IsSynced => _syncPoint is { Holds: true };

    public ConnectedProxy Describe()
    {
        var translation = _translation;
        var wanted = translation?.Resources ?? ResourceSet.Empty;
        var errors = _settings.Errors.ToLookup(error => error.Kind == Model.Snapshots.SettingError.XdsNack);
        var directory = _subscribed.DescribeDirectory();
        return new ConnectedProxy(
            _proxy.ProxyId, _node, translation?.Service ?? "", _proxy.Version, _since,
            [
                .. _subscribed.Resources.Types.Select(t => new ConnectedProxyType(
                    ResourceKinds.Label(t.Type), t.Sent, t.Acked, t.Nacked, t.LastNackError,
                    wanted.Of(t.Type).OrderBy(r => r.Key, StringComparer.Ordinal)
                        .Select(r => KeyValuePair.Create(r.Key, r.Value.Version)))),
                .. directory.Type is { } type ? [type] : Array.Empty<ConnectedProxyType>(),
                .. errors[true].Take(1).Select(nack => new ConnectedProxyType("xds", 1, 0, 1, $"{nack.Setting}: {nack.Reason}", [])),
            ])
        {
            Features = [.. ProxyFeatures.Current.Where(_proxy.Features.Contains)],
            AdminAddress = _proxy.AdminAddress,
            MetricsAddress = _proxy.MetricsAddress,
            TokenAccessor = visibility.TokenAccessor,
            SettingErrors = [.. errors[false]],
            UnreadableClusters = (translation?.Unreadable ?? []).Union(directory.Unreadable),
            UnreadableServices = UnreadableServices.Of(context.Store.View, translation),
            LoadedServices = directory.Loaded,
        };
    }

    /// <summary>
    /// Runs until the proxy disconnects, is deregistered or violates the protocol. Throws unless the proxy closed its side.
    /// </summary>
    public async Task RunAsync(DeltaRequest opening, IAsyncStreamReader<DeltaRequest> reader, CancellationToken cancellation)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        using var subscribed = _subscribed;
        var reading = ReadAsync(opening, reader, ended.Token);
        try
        {
            await AwaitRegistrationAsync(ended.Token);
            _isAccepted = true;
            await PushAsync(ended.Token);
        }
        finally
        {
            _following?.Dispose();
            await ended.CancelAsync();
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task ReadAsync(DeltaRequest opening, IAsyncStreamReader<DeltaRequest> reader, CancellationToken cancellation)
    {
        try
        {
            await _requests.Writer.WriteAsync(opening, cancellation);
            while (await reader.MoveNext(cancellation))
            {
                if (reader.Current.Settings is { } settings)
                    _settings = SettingsMapping.Limit(settings.Errors);

                // An echo must not wait for a slow translation. It also confirms the stream, so the first ones wait in the queue.
                // A probe with a nonce keeps its order among the requests.
                if (reader.Current is { Type: ResourceType.Unspecified, Nonce: "" } && _isAccepted)
                    await EchoAsync(reader.Current, cancellation);
                else
                    await _requests.Writer.WriteAsync(reader.Current, cancellation);
            }

            _requests.Writer.TryComplete();
        }
        catch (Exception e)
        {
            _requests.Writer.TryComplete(e);
        }
    }

    private async Task AwaitRegistrationAsync(CancellationToken cancellation)
    {
        var started = context.Time.GetTimestamp();
        while (true)
        {
            using var watch = context.Store.Watch(ProxyTranslator.RegistrationTopics(_node, _proxy.ProxyId).Concat(visibility.Topics));
            if (Adopt(await context.Pushes.RunAsync(PushPriority.Normal, Translate, cancellation)))
            {
                return;
            }

            var left = context.Options.RegistrationWait - context.Time.GetElapsedTime(started);
            if (left <= TimeSpan.Zero || !await watch.WaitAsync(left, context.Time, cancellation))
            {
                var reason = $"No sidecar \"{_proxy.ProxyId}\" is registered on node \"{_node}\".";
                throw new RpcException(new Status(StatusCode.NotFound, reason));
            }
        }
    }

    private ProxyTranslation? Translate() => ProxyTranslator.Translate(
        context.Store.View, _node, _proxy.ProxyId, context.Options, context.Cache, visibility.GetAccess(), context.Remote.View,
        supportsDirectory: _subscribed.HasDirectory);

    private async Task PushAsync(CancellationToken cancellation)
    {
        using var tracker = new TranslationTracker(context, _node, _proxy.ProxyId, visibility, _subscribed.HasDirectory);
        var update = () => Update(tracker);

        // The first that has something pending sets the priority of an update.
        List<ISubscription> subscriptions = [tracker, .. _subscribed.Optional];
        Task requested = Task.CompletedTask;
        while (await ProcessRequestsAsync(cancellation))
        {
            // The ACKs just read may complete the last update. Under steady change, the next one is never far.
            await SendRevisionsAsync(cancellation);
            var started = context.Time.GetTimestamp();
            var pending = subscriptions.Select(subscription => subscription.Pending).FirstOrDefault(priority => priority is not null);
            var responses = pending is { } priority
                ? await context.Pushes.RunAsync(priority, update, cancellation)
                : _subscribed.NextResources(_translation!);
            await SendAsync(responses, started, cancellation);

            // An update that changed no resource brings no ACK.
            await SendRevisionsAsync(cancellation);
            _syncPoint = _subscribed.SyncPointOf(tracker, _translation!, _syncPoint);
            requested = requested.IsCompleted ? _requests.Reader.WaitToReadAsync(cancellation).AsTask() : requested;
            await Task.WhenAny([requested, .. subscriptions.Select(subscription => subscription.Changed).OfType<Task>()]);
            cancellation.ThrowIfCancellationRequested();
            var hasChanged = subscriptions.Exists(subscription => subscription.Changed is { IsCompleted: true });
            await CoalesceAsync(hasChanged, started, cancellation);
        }
    }

    private IReadOnlyList<DeltaResponse> Update(TranslationTracker tracker)
    {
        _syncPoint = null;
        return _subscribed.Update(tracker, () => tracker.IsCurrent || Adopt(tracker.Update(_translation!))
            ? _translation!
            : throw new RpcException(new Status(StatusCode.NotFound, $"The sidecar \"{_proxy.ProxyId}\" was deregistered.")));
    }

    private bool Adopt(ProxyTranslation? translation)
    {
        _translation = translation;
        if (translation is not null && !translation.Remote.SetEquals(_remote))
        {
            var before = _following;
            (_remote, _following) = (translation.Remote, context.Remote.Follow(translation.Remote));
            before?.Dispose();
        }

        return translation is not null;
    }

    /// <summary>Processes the queued requests. False if the proxy closed its side.</summary>
    private async Task<bool> ProcessRequestsAsync(CancellationToken cancellation)
    {
        while (_requests.Reader.TryRead(out var request))
        {
            if (request.Type == ResourceType.Unspecified)
            {
                await EchoAsync(request, cancellation);
                continue;
            }

            var breach = _subscribed.Take(request, out var isNack);
            if (breach is not null)
            {
                throw new RpcException(new Status(StatusCode.InvalidArgument, breach));
            }

            if (isNack)
            {
                context.Meter.Nacked(request.Type);
                context.Log.LogWarning(
                    "{Proxy} rejected a {Type} configuration update: {Error}",
                    _proxy.ProxyId, ResourceKinds.Label(request.Type), request.Error.Message);
            }
        }

        _trustBundle = context.Store.View.Ca is { } ca
            ? _subscribed.Resources.HeldVersion(ResourceType.TrustBundle, TrustDomain.ForCluster(ca.ClusterId).Name)
            : null;
        return !_requests.Reader.Completion.IsCompleted;
    }

    private async Task SendAsync(IReadOnlyList<DeltaResponse> responses, long started, CancellationToken cancellation)
    {
        foreach (var response in responses)
        {
            // One flush for all of them.
            await WriteAsync(response, ReferenceEquals(response, responses[^1]) ? null : Buffered, cancellation);
            context.Meter.Pushed(response);
        }

        if (responses.Count > 0)
        {
            context.Meter.PushEnded(context.Time.GetElapsedTime(started));
        }
    }

    private Task SendRevisionsAsync(CancellationToken cancellation) =>
        _subscribed.NextRevisions(_translation!) is { } names ? WriteAsync(names, null, cancellation) : Task.CompletedTask;

    private Task EchoAsync(DeltaRequest probe, CancellationToken cancellation)
    {
        var echo = new DeltaResponse { Nonce = probe.Nonce, HasLeader = context.Options.HasLeader() };
        echo.SendsRevisions = _subscribed.HasRevisions;
        return WriteAsync(echo, null, cancellation);
    }

    private async Task WriteAsync(DeltaResponse response, WriteOptions? options, CancellationToken cancellation)
    {
        await _writeLock.WaitAsync(cancellation);
        try
        {
            writer.WriteOptions = options;
            await writer.WriteAsync(response, cancellation);
        }
        finally
        {
            _writeLock.Release();
        }
    }

    /// <summary>The first change goes out at once; what follows within the coalescing time goes out together.</summary>
    private async Task CoalesceAsync(bool hasChanged, long lastUpdate, CancellationToken cancellation)
    {
        var left = context.Options.Coalesce - context.Time.GetElapsedTime(lastUpdate);
        if (hasChanged && left > TimeSpan.Zero)
        {
            await Task.Delay(left, context.Time, cancellation);
        }
    }
}
