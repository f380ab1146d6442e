using System.Net;
using System.Text.Json;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Traffic;
using Konsul.Mesh.Telemetry.Families;
using Prometheus;

namespace Konsul.Mesh.Proxy.Core.AccessLogs;

/// <summary>Records each completed request, from either data path, in the metrics, the traffic report, the access log and taps.</summary>
internal sealed class RequestReporter
{
    /// <summary>A request that a report finds open for this long is counted then, because it may never end.</summary>
    public static readonly TimeSpan OverdueAfter = TimeSpan.FromSeconds(5);

    /// <summary>A client that waits for longer than this before it leaves may be ending a long poll, and not giving up.</summary>
    private static readonly TimeSpan LongPollAfter = TimeSpan.FromSeconds(20);

    private readonly AccessLog _accessLog;
    private readonly string _instanceId;
    private readonly Counter.Child[] _lanes;
    private readonly Counter.Child[] _fallbacks;

    public RequestReporter(AccessLog accessLog, MeshMetrics metrics, ProxyEngineOptions options, TimeProvider time)
    {
        (_accessLog, _instanceId, Time) = (accessLog, options.InstanceId, time);
        Edges = options.ReportTraffic ? new EdgeCollector(options.ReportPaths) : null;
        Sessions = new OpenSessions(time);
        Taps = new TapManager(options.ReportPaths, time);
        _lanes = [.. Enum.GetNames<Lane>().Select(lane => metrics.Lanes.Requests(lane.ToLowerInvariant()))];
        _fallbacks =
            [.. Enum.GetNames<FallbackReason>().Select(JsonNamingPolicy.SnakeCaseLower.ConvertName).Select(metrics.Lanes.Fallbacks)];
    }

    /// <summary>Null when traffic is not reported.</summary>
    public EdgeCollector? Edges { get; }

    public OpenSessions Sessions { get; }

    public TapManager Taps { get; }

    public TimeProvider Time { get; }

    public bool IsLogging => _accessLog.IsOn;

    public bool NeedsEntries => _accessLog.IsOn || Taps.IsActive;

    public void Record(in CompletedRequest ended)
    {
        var (request, connection, isGrpc) = (ended.Request, ended.Request.Connection, ended.GrpcStatus is not null);
        var (called, result) = (ended.Called, ResultOf(ended));
        var latency = ended.StreamLatency ?? ended.Duration;
        var (received, sent) = ended.UnreportedBytes;

        // A terminating gateway reports the peer's call to the external service, and not its own.
        var edge = Edges is null ? null : (connection.Traffic ?? called?.Traffic)?.HttpEdge(Edges, isGrpc);
        if (edge is not null)
        {
            var sample = new RequestSample(result, ended.Flag, latency, received, sent)
            {
                Outcomes = OutcomesOf(ended, result),
                Status = ended.Status,
                GrpcStatus = ended.GrpcStatus,
                IsKnownOnlyHere = IsKnownOnlyHere(ended),
                Instance = ended.Endpoint?.Endpoint.Id,
            };
            var path = edge.NeedsPath(sample) ? request.GetPath(stackalloc char[CallTable.MaxPathLength]) : [];
            edge.RecordRequest(RequestAuthorizer.MethodOf(request), path, sample);
        }
        else if (ended.Flag == ResponseFlag.NR)
        {
            Edges?.CountUnrouted();
        }

        if (NeedsEntries)
        {
            Write(CreateEntry(ended), edge, result);
        }

        // After a failover to another service, the metrics still name the one that was asked for.
        var labeled = called?.Model.Config.Service == ended.Cluster?.Model.Config.Service ? called : ended.Cluster;
        var metrics = (labeled?.Traffic ?? connection.Traffic)?.Http(isGrpc);
        metrics?.Record(ended.Status, ended.Flag, latency, ended.BytesReceived, ended.BytesSent, ended.GrpcStatus);
        metrics?.AddBytes(received, sent);
        _lanes[(int)ended.Lane].Inc();
    }

    /// <summary>
    /// Records input that is not HTTP, and so ends its connection, as a failed request. It is no client error, because the usual cause
    /// is a service that is declared with the wrong protocol. A gateway's client has no destination yet, and is not recorded.
    /// </summary>
    public void RecordUnparsable(ConnectionState connection)
    {
        const int BadRequest = 400;
        var model = connection.Listener.Model;
        var cluster = connection.Destination is { } dialed ? model.Capture?.Find(dialed) : model.Ingress is null ? model.Cluster : null;
        if ((connection.Traffic ?? cluster?.Traffic) is not { } recorders)
        {
            return;
        }

        var result = connection.Decision is { Allowed: false } ? CallResult.Denied : CallResult.Error;
        var edge = Edges is null ? null : recorders.HttpEdge(Edges, isGrpc: false);
        var sample = new RequestSample(result, ResponseFlag.DPE, TimeSpan.Zero, 0, 0) { Status = BadRequest, IsKnownOnlyHere = true };
        edge?.RecordRequest("", [], sample);
        recorders.Http(isGrpc: false).Record(BadRequest, ResponseFlag.DPE, TimeSpan.Zero, 0, 0, null);
        if (NeedsEntries)
        {
            var entry = CreateEntry(connection.Listener, connection.Remote, TimeSpan.Zero, ResponseFlag.DPE);
            Write(entry with { Connection = connection, Cluster = cluster }, edge, result);
        }
    }

    /// <summary>Counts a request whose connection is relayed from now on. The request itself is recorded when that ends.</summary>
    public void RecordUpgrade(ConnectionState connection, ClusterState? called)
    {
        if (Edges is { } edges)
        {
            (connection.Traffic ?? called?.Traffic)?.HttpEdge(edges, isGrpc: false).AddOutcomes(new(Relayed: 1));
        }
    }

    public void RecordFallback(FallbackReason reason) => _fallbacks[(int)reason].Inc();

    /// <summary>Reports the requests that stay open: streams, WebSockets and calls that hang.</summary>
    /// <param name="intervalStart">A timestamp.</param>
    public void RecordOpenRequests(IEnumerable<ConnectionState> connections, long intervalStart)
    {
        Action<IActiveRequest> record = active => RecordOpenRequest(active, intervalStart);
        foreach (var connection in connections)
        {
            connection.Requests.ForEach(record);
        }
    }

    public AccessEntry CreateEntry(ListenerState listener, EndPoint? remote, TimeSpan duration, ResponseFlag flag) =>
        new(_instanceId, listener, remote, Time.GetUtcNow() - duration, duration, flag);

    public void Write(AccessEntry entry, EdgeState? edge, CallResult result)
    {
        _accessLog.Write(entry);
        if (edge is not null)
        {
            Taps.Offer(edge.Key, entry, result);
        }
    }

    private static RequestOutcomes OutcomesOf(in CompletedRequest ended, CallResult result)
    {
        var hasClientLeft = ended.Flag == ResponseFlag.DC && result == CallResult.Success;
        var isAbandoned = hasClientLeft && !ended.HasResponse;

        // An overdue request has been counted as incomplete already.
        var isIncomplete = hasClientLeft && !ended.IsOverdue;
        var isRedirect = ended is { HasResponse: true, Status: >= 300 and < 400 and not 304 };
        return (isIncomplete ? RequestOutcomes.Incomplete(ended.HasResponse) : default) with
        {
            Late = ended.IsOverdue ? 1 : 0,
            LateErrors = ended.IsOverdue && result == CallResult.Error ? 1 : 0,
            Retried = ended.IsRetried && result != CallResult.Error ? 1 : 0,
            Redirects = isRedirect ? 1 : 0,
            Abandoned = isAbandoned ? 1 : 0,
            AbandonedLate = isAbandoned && ended.Duration >= LongPollAfter ? 1 : 0,
            IdleTimeouts = ended is { Flag: ResponseFlag.UT, HasResponse: true, IsPeerFlag: false } ? 1 : 0,
            LateStreams = ended is { IsOverdue: true, StreamLatency: not null } ? 1 : 0,
            Cut = ended.IsCut ? 1 : 0,
        };
    }

    /// <summary>This proxy answered or failed the request, or sent it to an upstream that has no proxy.</summary>
    private static bool IsKnownOnlyHere(in CompletedRequest ended) =>
        ended is { IsPeerFlag: false, Flag: not (ResponseFlag.None or ResponseFlag.DC) }
        || ended.Endpoint is null or { Endpoint.IsPlaintext: true } or { Target.Outside: not null };

    private static CallResult ResultOf(in CompletedRequest ended) => ended switch
    {
        { Flag: ResponseFlag.INT } => CallResult.Denied,

        // These end before intentions apply. They must not suggest that a denied caller was allowed.
        { Flag: ResponseFlag.None or ResponseFlag.DPE, Lane: Lane.Reject, Request.Connection.Decision.Allowed: false } => CallResult.Denied,
        { Flag: ResponseFlag.DC, Request.Connection.Denied: true } => CallResult.Denied,

        { Flag: ResponseFlag.DC } => CallResult.Success,

        // The proxy of a rejected instance has closed the stream, as that proxy and its caller see it.
        { Flag: ResponseFlag.REJ } or { Flag: ResponseFlag.UC, HasResponse: true, Endpoint.MayShedCalls: true } => CallResult.Success,

        { Status: < 100 or >= 500 } or { Flag: ResponseFlag.UC or ResponseFlag.UT or ResponseFlag.LR } => CallResult.Error,
        { Flag: ResponseFlag.OM } => CallResult.Error,

        // The codes that OpenTelemetry's gRPC conventions attribute to the server.
        { GrpcStatus: 2 or 4 or (>= 12 and <= 15) } => CallResult.Error,
        { Status: >= 400 } or { GrpcStatus: > 0 } => CallResult.ClientError,
        _ => CallResult.Success,
    };

    private void RecordOpenRequest(IActiveRequest active, long intervalStart)
    {
        var open = active.Describe();
        var peer = open.Request.Connection.Traffic;
        var spansInterval = peer is not null && open.Started < intervalStart;
        var isOld = Time.GetElapsedTime(open.Started) >= OverdueAfter;
        var becomesOverdue = isOld && !active.IsOverdue;
        var bytes = isOld || open.StreamingSince is not null ? active.TakeUnreportedBytes() : default;
        if (bytes != default)
        {
            (open.Called?.Traffic ?? peer)?.Http(open.IsGrpc).AddBytes(bytes.Received, bytes.Sent);
        }

        var hasNews = spansInterval || becomesOverdue || bytes != default;
        if (!hasNews || Edges is null || (peer ?? open.Called?.Traffic)?.HttpEdge(Edges, open.IsGrpc) is not { } edge)
        {
            return;
        }

        var method = RequestAuthorizer.MethodOf(open.Request);
        var path = edge.Key.IsInbound ? open.Request.Path : "";
        if (bytes != default)
        {
            edge.AddBytes(bytes.Received, bytes.Sent);
        }

        if (spansInterval)
        {
            edge.RecordOpenRequest(method, path);
        }

        if (becomesOverdue)
        {
            active.IsOverdue = true;
            edge.RecordOverdueRequest(method, path, open.IsGrpc, open.HasResponse);
        }
    }

    private AccessEntry CreateEntry(in CompletedRequest ended) =>
        CreateEntry(ended.Request.Connection.Listener, ended.Request.Connection.Remote, ended.Duration, ended.Flag) with
        {
            Request = ended.Request,
            Connection = ended.Request.Connection,
            Status = ended.Status,
            GrpcStatus = ended.GrpcStatus,
            BytesReceived = ended.BytesReceived,
            BytesSent = ended.BytesSent,
            Cluster = ended.Cluster,
            Endpoint = ended.Endpoint,
        };
}
