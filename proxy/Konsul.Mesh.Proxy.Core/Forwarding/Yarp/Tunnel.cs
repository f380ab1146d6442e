using System.Diagnostics.CodeAnalysis;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>What is left of a request after an upgrade: its two streams, and a small record of it.</summary>
/// <remarks>
/// A WebSocket may stay open for hours, so it keeps none of the objects that served its request. They go in three steps:
/// <list type="number">
/// <item>Once the client has its 101, the tunnel takes the request's place among the connection's active requests.</item>
/// <item>The pipeline's stages return, and leave their counts in <see cref="Claims"/>.</item>
/// <item>The HTTP server drops the request, and an HTTP/1.1 connection as well. Its host then calls <see cref="RunAsync"/>.</item>
/// </list>
/// The request is reported when the tunnel ends, with the latency of its upgrade. Its bytes are counted as they pass.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "RunAsync disposes the activity.")]
internal sealed class Tunnel : IActiveRequest
{
    private readonly UpgradedRequest _request;
    private readonly ForwardingServices _services;
    private readonly TunnelClient _client;
    private readonly Stream _upstream;
    private readonly TunnelActivity _activity;
    private readonly TimeProvider _time;
    private readonly long _started;
    private readonly TimeSpan _latency;
    private readonly int _status;
    private readonly ClusterState? _cluster;
    private readonly ClusterState? _called;
    private readonly EndpointState? _endpoint;
    private readonly bool _isRetried;
    private readonly long _bytesReceived;
    private readonly long _bytesSent;
    private ResponseFlag _flag;
    private ByteCursor _reported;

    private Tunnel(RequestContext request, TunnelClient client, UpgradedContent upstream, TimeSpan idleTimeout, TimeProvider time)
    {
        _request = new UpgradedRequest(request);
        _services = request.Services;
        _client = client;
        _upstream = upstream.Connection;
        _activity = new TunnelActivity(idleTimeout, time) { IsWebSocket = Upgrade.IsToWebSocket(request.Http) };
        if (!upstream.Received.IsEmpty)
        {
            _activity.Inspect(upstream.Received.Span, isFromClient: false);
        }

        _time = time;
        _started = request.Started;
        _latency = time.GetElapsedTime(_started);
        _status = request.Http.Response.StatusCode;
        _cluster = request.Cluster;
        _endpoint = _cluster is null ? null : request.Attempts.Endpoint;
        _called = _endpoint is null ? _cluster : request.Attempts.Called;
        _isRetried = _cluster is not null && request.Attempts.HasRetried;
        _bytesReceived = request.Body.Count;
        _bytesSent = request.BytesSent;
        Claims = new TunnelClaims { MemoryShare = request.MemoryShare };
    }

    public TunnelClaims Claims { get; }

    public bool IsOverdue { get; set; }

    int IActiveRequest.Slot { get; set; }

    /// <summary>Puts a tunnel in the place of a request whose response has started. <see cref="RunAsync"/> must follow.</summary>
    /// <param name="upstream">Its connection is owned.</param>
    /// <param name="idleTimeout">May be infinite.</param>
    public static Tunnel Replace(
        RequestContext request, TunnelClient client, UpgradedContent upstream, TimeSpan idleTimeout, TimeProvider time)
    {
        var tunnel = new Tunnel(request, client, upstream, idleTimeout, time);
        request.Connection.Requests.Replace(request, tunnel);
        request.Services.Reporter.RecordUpgrade(request.Connection, tunnel._called);

        // A changed intention may have aborted the request until just now.
        if (request.Flag != ResponseFlag.None)
        {
            tunnel._flag = request.Flag;
        }

        return tunnel;
    }

    /// <summary>Copies both directions until each has ended, and then reports the request.</summary>
    public async Task RunAsync()
    {
        using var activity = _activity;
        using var either = activity.Idle.CanBeCanceled
            ? CancellationTokenSource.CreateLinkedTokenSource(_client.Aborted, activity.Idle)
            : null;
        try
        {
            await TcpRelay.BetweenAsync(_client.Stream, _upstream, _services.Options.Buffers, activity, either?.Token ?? _client.Aborted);
            (_client.Stream as UpgradedStream)?.Connection.EndTunnel();
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            _client.Abort();
        }
        finally
        {
            End(activity);
        }
    }

    public void Abort() => _client.Abort();

    void IActiveRequest.Abort(ResponseFlag reason)
    {
        _flag = reason;
        Abort();
    }

    OpenRequest IActiveRequest.Describe() =>
        new(_request, _started, IsGrpc: false, HasResponse: true, _called) { StreamingSince = _started };

    public ByteCounts TakeUnreportedBytes() =>
        _reported.Advance(new ByteCounts(_bytesReceived + _activity.BytesReceived, _bytesSent + _activity.BytesSent));

    bool IActiveRequest.IsAllowedBy(RequestPermissions permissions)
    {
        var tokens = new RequestTokens(_services.Tokens, _request, _request.Target.Text, metrics: null);
        return RequestAuthorizer.Allows(permissions, _request, tokens);
    }

    private void End(TunnelActivity activity)
    {
        _upstream.Dispose();
        Claims.Release();
        var hasTimedOut = _flag == ResponseFlag.None && activity.Idle.IsCancellationRequested;
        var flag = hasTimedOut ? ResponseFlag.UT : _flag;
        var ended = new CompletedRequest(_request, Lane.Pipeline, _time.GetElapsedTime(_started), _status, flag)
        {
            BytesReceived = _bytesReceived + activity.BytesReceived,
            BytesSent = _bytesSent + activity.BytesSent,
            UnreportedBytes = TakeUnreportedBytes(),
            StreamLatency = _latency,
            Cluster = _cluster,
            Called = _called,
            Endpoint = _endpoint,
            HasResponse = true,
            IsCut = activity.IsCut && flag == ResponseFlag.None && _endpoint is not { IsWithdrawn: true },
            IsRetried = _isRetried,
            IsOverdue = IsOverdue,
        };
        _request.Trace?.End(ended, Claims.Retries);
        _services.Reporter.Record(ended);
        _request.Connection.Requests.Leave(this);
    }
}
