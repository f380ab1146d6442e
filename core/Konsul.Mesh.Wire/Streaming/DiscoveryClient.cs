using Grpc.Core;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>
/// Keeps a proxy configured: one stream at a time to one of several servers, resumed by versions after every loss; the last good snapshot
/// stays in force while away. <see cref="State"/> may be read from any thread.
/// </summary>
public sealed class DiscoveryClient
{
    private const string Resubscribing = "Resubscribing to the rejected resources.";

    private static readonly TimeSpan Settled = TimeSpan.FromSeconds(1);

    /// <summary>All proxies of a server lose it at once, so they spread their first attempts over this time.</summary>
    private static readonly TimeSpan MinSpread = TimeSpan.FromSeconds(1);

    private readonly DiscoveryClientOptions _options;
    private readonly ILogger _log;
    private readonly DiscoverySession _session;
    private readonly ResponseApplier _responses;
    private readonly RevisionReceiver _revisions;
    private readonly string[] _servers;
    private readonly Lock _lock = new();
    private volatile int _server;
    private bool _isRedirected;
    private RpcException? _failure;
    private volatile DiscoveryCall? _call;

    /// <summary>Ends the current stream when it fires.</summary>
    private volatile ITimer? _retry;

    /// <summary>Whether an update of the current stream was rejected. Only a new stream brings it again.</summary>
    private volatile bool _hasRejected;
    private volatile DiscoveryState _state = DiscoveryState.Initial;
    private volatile TaskCompletionSource _hint = NewHint();

    public DiscoveryClient(DiscoveryClientOptions options, ILogger? log = null)
    {
        ArgumentOutOfRangeException.ThrowIfZero(options.Servers.Count);
        _options = options;
        Pacer = new ReconnectPacer(options.Servers.Count, options.Time, options.Random);
        _log = log ?? NullLogger.Instance;
        _session = new DiscoverySession(options.Node, options.UsesDirectory, options.Shards, options.Budget);
        _responses = new ResponseApplier(_session, options.Apply);
        Services = new ServiceLoader(_session, options, _log, () => Publish(Applied));
        _revisions = new RevisionReceiver(_session, Services, _log, () => Publish(Applied));

        // Shuffle, so that a failed server's proxies spread over the others.
        _servers = [.. options.Servers.OrderBy(_ => options.Random.NextDouble())];
    }

    public DiscoveryState State => _state;

    public ServiceLoader Services { get; }

    /// <summary>The server of the current stream or, between streams, of the next one.</summary>
    public string Server => _servers[_server];

    /// <summary>The snapshot in force; <see cref="ProxySnapshot.Empty"/> until one was applied.</summary>
    public ProxySnapshot Snapshot => _session.Snapshot;

    /// <summary>Raised when <see cref="DiscoveryState.ConnectedSince"/> has changed.</summary>
    public event Action? ConnectionChanged;

    public ReconnectPacer Pacer { get; }

    /// <summary>The server has responded on the stream's connection, which makes a probe unnecessary.</summary>
    /// <param name="nextWithin">When it is expected to do so again.</param>
    public void RecordContact(TimeSpan nextWithin = default)
    {
        _call?.PostponeProbe(nextWithin);
        Publish(s => s with { LastContact = _options.Time.GetUtcNow() });
    }

    /// <summary>A server was just seen alive by other means: a pause before the next try ends now.</summary>
    public void RetryNow() => _hint.TrySetResult();

    /// <summary>Asks for a rejected update again, because the cause may be gone. Does nothing if there is none.</summary>
    public void RetryRejected()
    {
        if (_hasRejected)
            _retry?.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Asks the server of the current stream whether it has a leader.</summary>
    /// <returns>Null if it does not say, or there is no stream.</returns>
    public Task<bool?> ProbeAsync() => _call?.ProbeAsync() ?? Task.FromResult<bool?>(null);

    /// <summary>Shows the stream as disconnected until its next message. It stays open.</summary>
    public void MarkUnresponsive()
    {
        Publish(s => s.Connected ? s with { Connected = false, ConnectedSince = null, LastError = "The server does not respond." } : s);
        _ = ProbeAsync();
    }

    /// <summary>Ends a stream that the server has not responded to, so that a new one opens. Does nothing between streams.</summary>
    public void Reopen()
    {
        if (_retry?.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan) == true)
            _log.LogWarning("The discovery stream to {Server} gets no response, although a server is up. Opening a new one.", Server);
    }

    /// <summary>The server that follows <see cref="Server"/> by <paramref name="offset"/> in this client's order.</summary>
    public string ServerAfter(int offset) => _servers[(_server + offset) % _servers.Length];

    /// <summary>Chooses the server of the next stream. The caller then closes the current connection.</summary>
    /// <returns>False if the stream has already left <paramref name="from"/>.</returns>
    public bool TryRedirect(string from, string to)
    {
        lock (_lock)
        {
            if (Server != from)
                return false;
            (_server, _isRedirected) = (Array.IndexOf(_servers, to), true);
            return true;
        }
    }

    /// <summary>
    /// Applies the cached configuration and returns whether it was valid; errors are logged. Call before <see cref="RunAsync"/>.
    /// </summary>
    public Task<bool> RestoreAsync() => Services.ExclusiveAsync(RestoreCacheAsync);

    private async Task<bool> RestoreCacheAsync()
    {
        var read = _options.Cache?.Read(_options.Budget) ?? default;
        if (read.Resources is null)
        {
            if (read.Error is not null)
            {
                _log.LogWarning("{Reason}", read.Error);
            }

            return false;
        }

        var step = _session.Restore(read.Resources, read.Directory);
        var refusal = step.Refusal ?? await _options.Apply(step.Snapshot!);
        if (refusal is not null)
        {
            if (step.Refusal is null)
            {
                _session.Refuse(refusal);
            }

            _log.LogWarning("Ignoring the cached configuration: {Reason}", refusal);
            return false;
        }

        _session.Accept();
        _revisions.Set(read.Revisions ?? []);
        Publish(s => Applied(s) with { FromCache = true });
        return true;
    }

    /// <summary>Runs until cancelled; never ends otherwise, whatever the servers do.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        await using var writer = _options.Cache is { } cache ? new CacheWriter(cache, _options.CacheWritten, _options.Time, _log) : null;
        var failures = 0;
        while (!cancellation.IsCancellationRequested)
        {
            string address;
            lock (_lock)
                (address, _isRedirected, _failure) = (Server, false, null);
            var started = _options.Time.GetTimestamp();
            var reason = await StreamOnceAsync(address, writer, cancellation);
            _hint = NewHint();
            if (cancellation.IsCancellationRequested)
            {
                break;
            }

            // The server works, and would report the proxy as disconnected during a pause.
            if (reason == Resubscribing)
            {
                continue;
            }

            var settled = _state.Connected && _options.Time.GetElapsedTime(started) >= Settled;
            failures = settled ? 1 : failures + 1;
            var holdOff = ChooseNextServer(failures, _options.Time.GetElapsedTime(started));
            Publish(s => s with { Connected = false, ConnectedSince = null, LastError = reason, Disconnects = s.Disconnects + 1 });
            var rounds = 1 + ((failures - 1) / _options.Servers.Count);

            // Back off between rounds only: the next server of a round may be healthy.
            var delay = BackoffPolicy.Delay(failures % _options.Servers.Count == 0 ? rounds : 1, _options.Random)
                + (settled ? MinSpread * _options.Random.NextDouble() : TimeSpan.Zero) + holdOff;
            _log.Log(
                BackoffPolicy.LevelOf(failures),
                "Discovery stream to {Server} closed: {Reason} Reconnecting in {Delay} ms.", address, reason, (int)delay.TotalMilliseconds);
            await Pause.UntilAsync(_hint, delay, _options.Time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Publish(s => s with { Connected = false, ConnectedSince = null });
    }

    /// <returns>The delay that pacing adds.</returns>
    private TimeSpan ChooseNextServer(int failures, TimeSpan took)
    {
        lock (_lock)
        {
            var delay = Pacer.OnFailure(_isRedirected ? null : _failure, failures, took);

            // A server that refuses expects the proxy back, and another one would cost a handshake.
            _server = _isRedirected || Pacer.IsRefused ? _server : (_server + 1) % _servers.Length;
            return delay;
        }
    }

    /// <summary>Runs one stream and returns the reason that it ended.</summary>
    private async Task<string> StreamOnceAsync(string address, CacheWriter? writer, CancellationToken cancellation)
    {
        Publish(s => s with { Server = address });
        _hasRejected = false;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        await using var retry = _retry = _options.Time.CreateTimer(
            static s => ((CancellationTokenSource)s!).Cancel(), ended, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        try
        {
            var stub = new Discovery.DiscoveryClient(_options.Dial(address));
            using var call = new DiscoveryCall(stub.StreamDeltas(_options.Headers?.Invoke(), cancellationToken: ended.Token), _options);
            foreach (var request in _session.Open())
            {
                request.HonorsPushback = request.Node is not null;
                await call.SendAsync(request);
            }

            // A resumed stream gets no response while nothing has changed, so only the echo of a probe shows that it was accepted.
            if (_session.Snapshot.Version > 0)
            {
                await call.SendAsync(new DeltaRequest());
            }

            _call = call;
            _ = call.ReportSettingsAsync(ended.Token);
            while (await call.ReadAsync() is { } response)
            {
                if (response.Type == ResourceType.Unspecified)
                {
                    await _revisions.HandleAsync(response, writer);
                    Publish(Accepted);
                }
                else
                {
                    var reply = await Services.ExclusiveAsync(() => HandleResponseAsync(response, call, address, writer));

                    // The server chooses revision names when it gets the ACK, so it must know the loaded services by then.
                    await Services.FlushAsync();
                    await call.SendAsync(reply);
                    if (reply.Error is not null)
                    {
                        retry.Change(_options.RefusalRetry, Timeout.InfiniteTimeSpan);
                        _hasRejected = true;
                    }
                }
            }

            return "The server closed the stream.";
        }
        catch (Exception e) when (ended.IsCancellationRequested && !cancellation.IsCancellationRequested && e is (RpcException or OperationCanceledException))
        {
            return _state.Connected && _hasRejected ? Resubscribing : "The server does not respond.";
        }
        catch (RpcException e)
        {
            _failure = e;
            if (e.StatusCode is StatusCode.NotFound or StatusCode.PermissionDenied)
            {
                Publish(s => s with { Denial = e.Status.Detail });
            }

            return $"{e.StatusCode}: {e.Status.Detail}";
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException or ObjectDisposedException)
        {
            return e.Message;
        }
        catch (Exception e)
        {
            // Whatever the consumer or the transport threw: the last good snapshot stays and the next stream starts afresh.
            _log.LogError(e, "The discovery stream to {Server} failed.", address);
            return e.Message;
        }
        finally
        {
            _call = null;
            Services.OnDisconnected();
            await ended.CancelAsync();
        }
    }

    private async Task<DeltaRequest> HandleResponseAsync(DeltaResponse response, DiscoveryCall call, string address, CacheWriter? writer)
    {
        var refusal = await _responses.ApplyAsync(response);
        var reply = refusal is null ? _session.Accept() : _session.Refuse(refusal);
        if (refusal is null && _session.Snapshot.Version > 0)
        {
            writer?.Offer(_session.Current);
        }
        else if (refusal is not null)
        {
            _options.Refused?.Invoke(response.Type);
            _log.LogError("Rejected a configuration update from {Server} (NACK): {Reason}", address, refusal);
        }

        Publish(s => Applied(Accepted(s)) with
        {
            LastPush = _options.Time.GetUtcNow(),
            Rejected = s.Rejected + (refusal is null ? 0 : 1),
            FromCache = s.FromCache && refusal is not null,
        });
        Services.OnResponse(response, call.SendAsync);
        return reply;
    }

    private DiscoveryState Applied(DiscoveryState state) => state with
    {
        Version = _session.Snapshot.Version,
        Types = _session.Describe(),
        Intentions = _session.Intentions,
        Configuration = _session.Current,
        Shortfall = _session.Shortfall,
    };

    private DiscoveryState Accepted(DiscoveryState state)
    {
        var now = _options.Time.GetUtcNow();
        Pacer.Reset();
        var since = state.ConnectedSince ?? now;
        return state with { Connected = true, ConnectedSince = since, LastContact = now, LastError = "", Denial = null };
    }

    private static TaskCompletionSource NewHint() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private void Publish(Func<DiscoveryState, DiscoveryState> change)
    {
        DiscoveryState before, after;
        lock (_lock)
            _state = after = change(before = _state);

        if (before.ConnectedSince != after.ConnectedSince)
            ConnectionChanged?.Invoke();
    }
}
