using System.Buffers.Binary;
using System.Diagnostics;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Logging;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Tracing;

/// <summary>
/// The trace of one request at a time, on either data path. A sidecar records a client span for its app's requests and a server span for
/// its peers'; a gateway records a server span with a client span below it.
/// </summary>
internal sealed class RequestTrace(Tracer tracer)
{
    /// <summary>Trace Context section 3.3.1.5. A longer <c>tracestate</c> is forwarded, but left out of spans.</summary>
    private const int MaxTraceStateLength = 512;

    private TraceContext _next;
    private bool _rewritesHeaders;
    private Activity? _server;
    private Activity? _client;

    public bool IsSampled => (_server ?? _client) is not null;

    /// <summary>Null if the request has no trace.</summary>
    public string? TraceId => _next.TraceIdText;

    /// <param name="headers">As received.</param>
    public void Start(IHeaderReader headers, ConnectionState connection) => Start(TraceHeaders.Read(headers), headers, connection);

    /// <param name="parent">Read from the headers.</param>
    public void Start(in TraceContext parent, IHeaderReader headers, ConnectionState connection)
    {
        (_next, _rewritesHeaders, _server, _client) = (parent, false, null, null);
        if (!tracer.IsEnabled)
        {
            return;
        }

        var isIngress = connection.Listener.Model.Ingress is not null;
        var (traceId, spanId) = parent.TraceId == 0 ? Tracer.NewIds() : (parent.TraceId, parent.SpanId);
        var isSampled = tracer.ShouldSample(parent, traceId, isIngress);

        // The next hop must hear of a decision not to sample, or it would make its own.
        _next = parent with { TraceId = traceId, SpanId = spanId, IsSampled = isSampled };
        _rewritesHeaders = isSampled || parent is not { IsSampled: false } || parent.TraceId == 0 || parent.Formats != parent.Source;
        if (!isSampled)
        {
            return;
        }

        var state = parent.Source == TraceFormats.W3C ? headers.Header(TraceHeaders.TraceState).ToString() : "";
        var context = ContextOf(traceId, parent.SpanId, state.Length is > 0 and <= MaxTraceStateLength ? state : null);
        _next = _next with { SpanId = parent.SpanId };
        if (isIngress || connection.Peer is not null)
        {
            _server = StartSpan(ActivityKind.Server, context);
        }

        if (connection.Peer is null || connection.ExternalService is not null)
        {
            _client = StartSpan(ActivityKind.Client, _server?.Context ?? context);
        }
    }

    /// <summary>Puts the context for the next hop into the headers that are forwarded.</summary>
    public void Inject(IHeaderEditor headers)
    {
        if (_rewritesHeaders)
        {
            TraceHeaders.Write(headers, _next);
        }
    }

    /// <param name="retries">Attempts after the first.</param>
    public void End(in CompletedRequest ended, int retries)
    {
        if (ended.Flag != ResponseFlag.None && tracer.Log.IsEnabled(LogLevel.Debug))
        {
            using var scope = tracer.Log.BeginTraceScope(TraceId);
            tracer.Log.LogDebug(
                "{Method} {Path} ended with status {Status} ({Flag}).", ended.Request.Method, ended.Request.Path, ended.Status, ended.Flag);
        }

        // A gateway that rejected the request has made no call, and a span that is never stopped is not exported.
        if (_client is not null && (_server is null || ended.Endpoint is not null))
        {
            SpanAttributes.Set(_client, ended, retries);
            _client.Stop();
        }

        if (_server is not null)
        {
            SpanAttributes.Set(_server, ended, retries);
            _server.Stop();
        }

        (_server, _client) = (null, null);
    }

    private static ActivityContext ContextOf(UInt128 traceId, ulong spanId, string? state)
    {
        Span<byte> bytes = stackalloc byte[24];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, traceId);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[16..], spanId);
        return new ActivityContext(
            ActivityTraceId.CreateFromBytes(bytes[..16]), spanId == 0 ? default : ActivitySpanId.CreateFromBytes(bytes[16..]),
            ActivityTraceFlags.Recorded, state, isRemote: spanId != 0);
    }

    /// <summary>The new span becomes the next hop's parent.</summary>
    private Activity? StartSpan(ActivityKind kind, in ActivityContext parent)
    {
        var span = tracer.StartSpan(kind, parent);
        if (span is not null)
        {
            Span<byte> id = stackalloc byte[8];
            span.SpanId.CopyTo(id);
            _next = _next with { SpanId = BinaryPrimitives.ReadUInt64BigEndian(id), ParentSpanId = _next.SpanId };
        }

        return span;
    }
}
