using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>
/// Tells a frozen or partitioned endpoint from a slow app. While a call waits and nothing arrives, it pings the endpoint's links and then
/// tries a new connection. Without a reply the endpoint is unreachable until a background probe succeeds, so no call pays for finding out.
/// </summary>
/// <remarks>It counts checks and not time, so a pause of this proxy is not held against the endpoint.</remarks>
internal sealed class ReachabilityMonitor(EndpointState endpoint, MeshDialer dialer, TimeProvider time, ILogger log)
{
    private const int ChecksPerConnectTimeout = 20;
    private const int UnreachableAt = 5;

    /// <summary>Behind gateways a whole datacenter may be at stake, and its servers may be unable to withdraw it.</summary>
    private const int ResetBehindGatewayAt = 9;

    private const int RedialEvery = 4;
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>The default timeout of a request.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(5);
    private readonly Lock _lock = new();
    private volatile PeerStream[] _shared = [];
    private bool _isArmed;
    private volatile bool _hasNewCall;
    private volatile bool _isDialing;
    private volatile bool _isAbandoned;
    private int _misses;
    private ITimer? _timer;
    private long _seen;
    private long _dialedAt;
    private bool _isAlerted;
    private long _probedAt;
    private long _pingedAt;

    /// <summary>Whether calls must stop waiting for the endpoint, because it has long been silent and another can take them.</summary>
    public bool IsAbandoned => _isAbandoned && endpoint.Cluster.HasUsableEndpoint;

    /// <summary>Whether the last connection attempt succeeded; null before the first, and after <see cref="ForgetLastDial"/>.</summary>
    public bool? Connects { get; private set; }

    /// <summary>Whether its requests break because it, or a gateway on the way, has fallen silent.</summary>
    public bool IsCutOff => endpoint.Health.IsUnreachable || dialer.HasJustLostGateway(endpoint.Target);

    /// <summary>How long to wait for an app that may only be paused, if no other can take its calls. Otherwise null.</summary>
    public TimeSpan? HandshakeTimeout =>
        endpoint.Target.MayPause && !(endpoint.Cluster.HasChoice && endpoint.Cluster.HasUsableEndpoint) ? LongestPause : null;

    /// <summary>Whether the silence is only that of an app with the library, whose calls will be answered when it runs again.</summary>
    private bool IsPaused => endpoint.Target.MayPause && Array.Exists(_shared, HasAcknowledgedPing);

    private bool IsBehindGateway => endpoint.Target.Gateways.Length > 0;

    private int AbandonAt => IsBehindGateway ? ResetBehindGatewayAt : ChecksPerConnectTimeout + 1;

    private TimeSpan Interval => new(Math.Max(MinInterval.Ticks, endpoint.Target.ConnectTimeout.Ticks / ChecksPerConnectTimeout));

    private bool HasLinks => Array.Exists(_shared, static c => c.Link is { Failure: null });

    private long HeardAt => _shared.Aggregate(
        Math.Max(endpoint.Health.Responses.LastResponse, Volatile.Read(ref _dialedAt)),
        static (at, c) => Math.Max(at, c.Link?.HeardAt ?? at));

    /// <summary>Called as each request or connection begins.</summary>
    public void Watch()
    {
        if (_hasNewCall || endpoint.Target.Outside is not null || !endpoint.Cluster.HasChoice)
        {
            return;
        }

        lock (_lock)
        {
            _hasNewCall = true;
            Arm();
        }
    }

    public void ForgetLastDial() => (Connects, _probedAt) = (null, 0);

    /// <summary>Updates <see cref="Connects"/> in the background, at most once per <paramref name="interval"/>. One caller.</summary>
    public void Probe(TimeSpan interval)
    {
        if (_probedAt == 0 || time.GetElapsedTime(_probedAt) >= interval)
        {
            _probedAt = time.GetTimestamp();
            _ = Task.Run(DialAsync);
        }
    }

    /// <param name="shared">The connection, if it may carry many calls.</param>
    public void DialSucceeded(PeerStream? shared)
    {
        lock (_lock)
        {
            Connects = true;
            _shared = shared is null ? _shared : [.. _shared.Where(IsOpen), shared];
            RecordActivity(_dialedAt = time.GetTimestamp());
        }
    }

    /// <summary>A prompt failure is cheap to repeat, and is left to the connect backoff.</summary>
    public void DialFailed(long started)
    {
        var isSlow = time.GetElapsedTime(started) >= endpoint.Target.ConnectTimeout / 2;
        lock (_lock)
        {
            Connects = false;
            if (isSlow && HeardAt <= started)
            {
                (_seen, _misses) = (HeardAt, Math.Max(_misses, UnreachableAt));
                MarkUnreachable();
                Arm();
            }
            else if (!isSlow && !HasLinks)
            {
                RecordActivity(_dialedAt = time.GetTimestamp());
            }
        }
    }

    private static bool IsOpen(PeerStream connection) => connection.Transport is SocketStream { Handle.IsClosed: false };

    private bool HasAcknowledgedPing(PeerStream connection)
    {
        var pingedAt = Volatile.Read(ref _pingedAt);
        return connection.Link is { Failure: null } && PeerLiveness.IsHostAlive((SocketStream)connection.Transport, time, pingedAt);
    }

    private void Arm()
    {
        if (_isArmed || endpoint.IsRetired)
        {
            return;
        }

        _isArmed = true;
        using var flow = ExecutionContext.SuppressFlow();
        _timer ??= time.CreateTimer(_ => Check(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _timer.Change(Interval, Timeout.InfiniteTimeSpan);
    }

    private void Check()
    {
        var misses = CountMisses();
        if (misses == 1)
        {
            Ping();
        }
        else if (misses % RedialEvery == (HasLinks ? 3 : 2))
        {
            _ = DialAsync();
        }

        if (misses == UnreachableAt - 1 && IsBehindGateway && !_isAlerted)
        {
            AlertNeighbors();
        }

        if (_isAbandoned && misses == AbandonAt)
        {
            // Only requests can be retried. TCP connections are left to recover.
            foreach (var connection in _shared.Where(c => c.Protocol != TlsRules.KmuxTcp))
            {
                ((SocketStream)connection.Transport).Reset();
            }
        }
    }

    private int CountMisses()
    {
        lock (_lock)
        {
            _isArmed = false;
            var heard = HeardAt;
            if (heard > _seen)
            {
                RecordActivity(heard);
            }
            else
            {
                var isWaiting = endpoint.Health.Responses.LastRequest >= heard || (endpoint.Load.Pending > 0 && HasLinks);
                (_misses, _hasNewCall) = (_misses > 0 || (_hasNewCall && isWaiting) ? _misses + 1 : 0, false);
            }

            if (_misses >= UnreachableAt)
            {
                MarkUnreachable();
            }

            // Decided once: when a partition heals, the first endpoint to respond is no better than the others.
            _isAbandoned |= _misses == AbandonAt && endpoint.Cluster.HasUsableEndpoint && !IsPaused;
            if (_misses > 0 || _hasNewCall)
            {
                Arm();
            }

            return _misses;
        }
    }

    /// <summary>If the gateway is at fault, each endpoint behind it would otherwise hold up a call of its own.</summary>
    private void AlertNeighbors()
    {
        var neighbors = Array.ConvertAll(endpoint.Cluster.Model.Endpoints, e => e.Reachability);
        if (neighbors.All(n => time.GetElapsedTime(n.HeardAt) > 2 * Interval))
        {
            Array.ForEach(neighbors, n => n.Alert());
        }
    }

    private void Alert()
    {
        lock (_lock)
        {
            if (_misses > 0)
            {
                return;
            }

            (_seen, _misses, _isAlerted) = (HeardAt, 1, true);
            Arm();
        }

        Ping();
    }

    private void Ping()
    {
        Volatile.Write(ref _pingedAt, time.GetTimestamp());
        Array.ForEach(_shared, static c => c.Link?.Ping());
    }

    /// <summary>A renewal connection ends at the peer's sidecar, so its app sees nothing.</summary>
    private async Task DialAsync()
    {
        if (_isDialing || endpoint.Cluster.Credentials is not { } credentials)
        {
            return;
        }

        _isDialing = true;
        var (started, protocol) = (time.GetTimestamp(), endpoint.Target.Outside is null ? TlsRules.Renewal : TlsRules.KonsulTcp);
        try
        {
            await using var probe = await dialer.DialAsync(endpoint.Target, credentials, protocol, null, default);
            DialSucceeded(null);
        }
        catch (DialException)
        {
            DialFailed(started);
        }
        finally
        {
            _isDialing = false;
        }
    }

    private void MarkUnreachable()
    {
        if (endpoint.Health.OnUnreachable())
        {
            log.LogInformation("{Cluster}: {Endpoint} is unreachable.", endpoint.Cluster.Model.Config.Name, endpoint.Endpoint.Id);
        }
    }

    private void RecordActivity(long at)
    {
        (_seen, _misses, _isAlerted, _isAbandoned) = (at, 0, false, false);
        if (endpoint.Health.OnHeard(at))
        {
            log.LogInformation("{Cluster}: {Endpoint} responds again.", endpoint.Cluster.Model.Config.Name, endpoint.Endpoint.Id);
        }
    }
}
