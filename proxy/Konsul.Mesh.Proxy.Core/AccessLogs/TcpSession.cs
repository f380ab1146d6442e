using System.Net;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Proxy.Core.Traffic;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.AccessLogs;

/// <summary>Records one proxied TCP connection in the metrics, the traffic report, the access log and taps.</summary>
/// <remarks>
/// It times turns without reading the payload: bytes from the client begin or restart a wait, and the server's next ones end it. Not every
/// protocol takes turns, so they are only reported, and never count for or against an endpoint.
/// </remarks>
internal sealed class TcpSession : IRelayTraffic
{
    private const long NotWaiting = long.MinValue;

    /// <summary>A connection that this many reports find without any response has waited for a whole interval.</summary>
    private const int OverdueAtReports = 2;

    private readonly RequestReporter _reporter;
    private readonly TrafficRecorders _recorders;
    private readonly ListenerState _listener;
    private readonly long _started;
    private TcpRecorder? _metrics;
    private EdgeState? _edge;
    private long _received;
    private long _sent;
    private ByteCursor _reported;
    private long _waitingSince = NotWaiting;
    private int _unansweredReports;
    private bool _isEstablished;
    private bool _isObserved;
    private bool _isCut;

    public TcpSession(RequestReporter reporter, TrafficRecorders recorders, ListenerState listener, EndPoint? remote)
    {
        (_reporter, _recorders, _listener, Remote) = (reporter, recorders, listener, DualStack.Unmap(remote));
        _started = reporter.Time.GetTimestamp();
    }

    public EndPoint? Remote { get; }

    /// <summary>Set for peers and ingress clients.</summary>
    public ConnectionState? Connection { get; init; }

    /// <summary>The SNI by which a mesh gateway routed the connection, or its host outside the mesh.</summary>
    public string? ServerName { get; init; }

    public ClusterState? Cluster { get; init; }

    /// <summary>Names one host of a Destination to the endpoints of <see cref="Cluster"/>.</summary>
    public string? UpstreamSni { get; init; }

    /// <summary>Whether the client's own TLS passes through.</summary>
    public bool IsEncrypted { get; init; }

    /// <summary>Set if the HTTP responses that the connection may carry are to be reported too.</summary>
    public Http1Observer? Responses { get; init; }

    public EndpointState? Endpoint { get; set; }

    /// <summary>Set when the upstream peer did not confirm the connection, so that a reset may be an intention's denial.</summary>
    public bool MayBeDenied { get; set; }

    /// <summary>The outcome if the connection ended now.</summary>
    public ResponseFlag Flag { get; set; }

    /// <summary>
    /// Whether the client left before it sent anything that shows its protocol. A peer does so when its own client turns out to speak HTTP,
    /// so this is no evidence of TCP traffic.
    /// </summary>
    public bool IsAbandoned { get; set; }

    /// <summary>
    /// Counts the connection as opened, once, for the subset and datacenter that serve it. After a failover to another service, the metrics
    /// still name the one that was asked for.
    /// </summary>
    public TcpRecorder Metrics => _metrics ?? OpenMetrics();

    private bool IsUnanswered => _sent == 0 && _received > 0;

    /// <summary>Reports the connection as open. Until then it may still fail to connect, fail over or turn out to be HTTP.</summary>
    public void Establish()
    {
        _metrics = Metrics;
        _isEstablished = true;
        _edge = IsAbandoned ? null : FindEdge();
        _edge?.OpenConnection();
        _reporter.Sessions.Add(this);
    }

    public void AddReceived(int bytes)
    {
        _received += bytes;
        Metrics.Received.Inc(bytes);

        // These were read before the relay began, to detect the protocol.
        if (!_isEstablished && bytes > 0)
        {
            BeginWait();
        }
    }

    public void AddSent(int bytes)
    {
        Observe(Outcome.Success);
        _sent += bytes;
        Metrics.Sent.Inc(bytes);
    }

    public void Inspect(ReadOnlySpan<byte> chunk, bool isFromClient)
    {
        Responses?.Inspect(chunk, isFromClient);
        if (isFromClient)
        {
            BeginWait();
        }
        else if (Interlocked.Exchange(ref _waitingSince, NotWaiting) is not NotWaiting and var since)
        {
            var seconds = _reporter.Time.GetElapsedTime(since).TotalSeconds;
            Metrics.Turns.Observe(seconds);
            _edge?.RecordTurn(seconds);
        }
    }

    /// <returns>Null unless the client has sent last.</returns>
    public TimeSpan? WaitAt(long now)
    {
        var since = Volatile.Read(ref _waitingSince);
        return since == NotWaiting ? null : _reporter.Time.GetElapsedTime(since, Math.Max(now, since));
    }

    /// <summary>Adds the bytes so far to the traffic report, and counts a connection that has had no response for long, once.</summary>
    /// <param name="endsInterval">Only then does the report get the current wait.</param>
    public void ReportProgress(long now, bool endsInterval)
    {
        ReportBytes(_edge);
        if (IsUnanswered && ++_unansweredReports == OverdueAtReports)
        {
            _edge?.AddOutcomes(new(Overdue: 1, Unanswered: 1));
        }

        if (endsInterval && WaitAt(now) is { } wait)
        {
            _edge?.RecordWait(wait);
        }
    }

    /// <summary>A reset before the upstream's first byte is a failure. A later one is only a cut: some protocols close so.</summary>
    public void RecordUpstreamEnd(bool isReset, bool isExpected)
    {
        if (!isReset && Responses is not { IsOpenWebSocket: true })
        {
            return;
        }

        if (_sent > 0)
        {
            _isCut = !isExpected && Endpoint is not { IsWithdrawn: true };
        }
        else if (!MayBeDenied && Endpoint is not { MayShedCalls: true })
        {
            Flag = ResponseFlag.UC;
            Observe(Outcome.LocalFailure);
        }
    }

    /// <summary>A held endpoint's failure counts against its version, although the connection goes on to another endpoint.</summary>
    public void RecordFailedDial(EndpointState endpoint)
    {
        if (endpoint.Cluster.IsHeld && _reporter.Edges is { } edges)
        {
            var edge = endpoint.Cluster.Traffic.TcpEdge(edges);
            edge.CloseConnection(wasOpened: false, CallResult.Error, ResponseFlag.UF, endpoint.Endpoint.Id);
        }
    }

    /// <param name="isHttp">Whether protocol detection found HTTP, whose requests are reported and logged instead.</param>
    public void End(bool isHttp = false)
    {
        if (_isEstablished)
        {
            _reporter.Sessions.Remove(this);
        }

        var flag = Connection switch
        {
            { Denied: true } => ResponseFlag.INT,
            { IsEvicted: true } => ResponseFlag.REJ,
            _ => Flag,
        };
        Metrics.Closed(flag);
        if (isHttp)
        {
            return;
        }

        if (flag == ResponseFlag.None)
        {
            Observe(Outcome.Success);
        }

        var edge = _edge ?? (IsAbandoned && _sent == 0 && flag == ResponseFlag.None ? null : FindEdge());
        var result = flag switch
        {
            ResponseFlag.None or ResponseFlag.RL or ResponseFlag.REJ => CallResult.Success,
            ResponseFlag.INT => CallResult.Denied,
            _ => CallResult.Error,
        };
        ReportBytes(edge);
        if (IsUnanswered && result == CallResult.Success && _unansweredReports < OverdueAtReports)
        {
            _edge?.AddOutcomes(new(Overdue: _unansweredReports, Unanswered: 1));
        }

        if (_isCut && flag == ResponseFlag.None)
        {
            edge?.AddOutcomes(new(Cut: 1));
        }

        edge?.CloseConnection(wasOpened: _edge is not null, result, flag, Endpoint?.Endpoint.Id);
        if (_reporter.NeedsEntries)
        {
            var entry = _reporter.CreateEntry(_listener, Remote, _reporter.Time.GetElapsedTime(_started), flag) with
            {
                Connection = Connection,
                ServerName = ServerName,
                BytesReceived = _received,
                BytesSent = _sent,
                Cluster = Cluster,
                Endpoint = Endpoint,
            };
            _reporter.Write(entry, edge, result);
        }
    }

    private TcpRecorder OpenMetrics()
    {
        var isSameService = Endpoint is not null && Endpoint.Cluster.Model.Config.Service == Cluster?.Model.Config.Service;
        _metrics = (isSameService ? Endpoint!.Cluster.Traffic : _recorders).Tcp;
        _metrics.Opened();
        return _metrics;
    }

    /// <summary>A connection through a mesh gateway may carry many calls at once, so it has no turns.</summary>
    private void BeginWait()
    {
        if (!_listener.Model.IsSniPassthrough)
        {
            Volatile.Write(ref _waitingSince, _reporter.Time.GetTimestamp());
        }
    }

    private void ReportBytes(EdgeState? edge)
    {
        var bytes = _reported.Advance(new ByteCounts(Volatile.Read(ref _received), Volatile.Read(ref _sent)));
        if (bytes != default)
        {
            edge?.AddBytes(bytes.Received, bytes.Sent);
        }
    }

    /// <summary>Only the first outcome of a connection counts for outlier detection.</summary>
    private void Observe(Outcome outcome)
    {
        if (!_isObserved)
        {
            _isObserved = true;
            Endpoint?.Cluster.Observe(Endpoint, outcome, _reporter.Time.GetTimestamp());
        }
    }

    /// <summary>A mesh gateway has none: it does not see who calls, and both ends report the traffic.</summary>
    private EdgeState? FindEdge() => _reporter.Edges is { } edges && !_listener.Model.IsSniPassthrough
        ? (Connection?.Traffic ?? Endpoint?.Cluster.Traffic ?? _recorders).TcpEdge(edges)
        : null;
}
