using System.Buffers.Text;
using System.Globalization;
using System.Text.Unicode;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>
/// Writes a fast path response to the client. Available data is coalesced into one write, nothing waits for more, and no buffer is held
/// while the upstream is silent.
/// </summary>
internal sealed class ResponseWriter(FastPathRequest request, IFastPathClient client) : IInformationalResponseWriter
{
    private const int DateLineLength = 37;

    private volatile bool _isWaitingForClient;

    public bool IsWaitingForClient => _isWaitingForClient;

    public Action<IHeaderEditor>? Edits { get; set; }

    public int Status { get; private set; } = StatusCodes.Status499ClientClosedRequest;

    public int? HeadGrpcStatus { get; private set; }

    /// <summary>Whether the whole response has been written. Otherwise the client must be aborted.</summary>
    public bool IsComplete { get; set; }

    /// <summary>
    /// Whether the end of the response is in the request's buffer. It is written after the pipeline has returned, so that a small response
    /// resumes the suspended stages only once.
    /// </summary>
    public bool HasUnsentEnd { get; private set; }

    /// <summary>HTTP/2 has frames instead. For HTTP/1.0, closing the connection ends a body of unknown length.</summary>
    private bool ClientTakesChunks => !client.IsHttp2 && !request.Plain.IsHttp10;

    private MessageBuffer Message => request.Message;

    private FastPathSender Sender => request.Sender;

    private TimeProvider Time => request.Services.Time;

    public static bool IsFailure(Exception e) => e is OperationCanceledException || Http1Exchange.IsConnectionFailure(e);

    public void Reset() => (Edits, Status, HeadGrpcStatus, IsComplete, HasUnsentEnd, _isWaitingForClient) =
        (null, StatusCodes.Status499ClientClosedRequest, null, false, false, false);

    public async ValueTask SendAsync(int status, IEnumerable<HeaderField> fields)
    {
        Message.Append(InformationalResponseWriter.Text(status, InformationalResponseWriter.Forwardable(fields)).AsSpan(..^2));
        Message.EndHead();
        await WriteAsync(isEnd: false);
        EndWrite();
    }

    public void PrepareReply(LocalReply reply)
    {
        Message.Clear();
        Message.AppendStatusLine(Status = reply.HttpStatus(request.IsGrpc));
        var body = reply.Render(Message, request.IsGrpc);
        var grpcStatus = request.IsGrpc ? Message.Header(GrpcStatus.Header) : default;
        HeadGrpcStatus = grpcStatus.Count > 0 ? GrpcStatus.Parse(grpcStatus.ToString()) : null;
        if (body is not null && Status != StatusCodes.Status204NoContent)
        {
            Message.Append("Content-Length", body.Length.ToString(CultureInfo.InvariantCulture));
        }

        // Nothing that follows a malformed body on its connection can be trusted.
        EndHead(hasDate: false, reply.ClosesConnection || (Sender.Upload?.ClientFailure is not null && !client.IsHttp2));
        Message.Append(request.Method == "HEAD" ? default : body);
        request.BytesRelayed = Message.Body.Length;
        HasUnsentEnd = true;
    }

    /// <summary>Applies the compression rules to the head in the request's buffer.</summary>
    /// <returns>Whether it has a body that should be compressed.</returns>
    public bool NegotiateCompression(IUpstreamExchange exchange)
    {
        ref readonly var response = ref exchange.Response;
        var framing = FramingOf(exchange);
        long? length = framing == BodyFraming.Chunked || response.Head.Length < 0 ? null : response.Head.Length;
        var mayHaveTrailers = !client.IsHttp2 && SendsTrailers(exchange, framing);
        if (!CompressionRules.Negotiate(request, response.Status, length, mayHaveTrailers, Message))
        {
            return false;
        }

        var hasBody = framing != BodyFraming.None;
        if (!hasBody)
        {
            CompressionRules.DescribeCompressed(Message);
        }

        return hasBody;
    }

    /// <summary>Completes a response whose head is in the request's buffer.</summary>
    public void PrepareWhole(IUpstreamExchange exchange, ReadOnlySpan<byte> body)
    {
        EndResponseHead(exchange, body.IsEmpty, isCompressed: false);
        Message.Append(body);
        ref readonly var response = ref exchange.Response;
        (Status, HeadGrpcStatus, request.BytesRelayed, HasUnsentEnd) = (response.Status, response.Head.GrpcStatus, body.Length, true);
    }

    /// <summary>Relays a response whose head is in the request's buffer, and flags the request if it breaks after it has started.</summary>
    /// <param name="compressor">Null unless the body should be compressed.</param>
    /// <returns>The upstream's failure if the client can still get a local reply instead.</returns>
    public async PooledTask<Exception?> RelayAsync(IUpstreamExchange exchange, ResponseCompressor? compressor)
    {
        var (hasStarted, length) = (false, 0L);

        // An error means that the upstream does not want the rest. A gRPC call ends with its response.
        var upload = Sender.Upload is { IsComplete: false } && exchange.Response.Status < 400 && !request.IsGrpc ? Sender.Upload : null;
        using var gzip = compressor is null ? null : new GzipResponseBody(exchange, compressor, request.Services.Options.Buffers);
        var body = gzip ?? (IResponseBodyReader)exchange;
        try
        {
            exchange.BeginBody(keepsUploading: upload is not null);
            var isCompressed = gzip is not null && await gzip.StartAsync();
            var more = body.ReadAsync(Memory<byte>.Empty);
            var (framing, sendsTrailers) = EndResponseHead(exchange, more.IsCompletedSuccessfully && body.HasEnded, isCompressed);
            var isChunked = framing == BodyFraming.Chunked && ClientTakesChunks;
            while (true)
            {
                if (Message.Count > 0 && (!more.IsCompleted || Message.IsFull))
                {
                    hasStarted = true;
                    request.Idle.Touch();
                    await WriteAsync(isEnd: false);
                    EndWrite();
                }

                try
                {
                    await more;
                    if (body.HasEnded)
                    {
                        Message.BeginTrailers(isChunked);
                        request.TrailingGrpcStatus = CopyTrailers(exchange.Trailers, sendsTrailers);
                        break;
                    }

                    var count = await body.ReadAsync(Message.GetBodyMemory(body.SizeHint, isChunked));

                    // An HTTP/2 app may send data after HEAD, 204 or 304, which an HTTP/1.1 client would take for its next response.
                    count = framing == BodyFraming.None ? 0 : count;
                    Message.AdvanceBody(count, isChunked);
                    (length, hasStarted) = (length + count, hasStarted || count > 0);
                    request.BytesRelayed = gzip?.SourceLength ?? length;
                    more = body.ReadAsync(Memory<byte>.Empty);
                }
                catch (Exception e) when (IsFailure(e) && hasStarted && framing == BodyFraming.Chunked && CanSendGrpcStatus(exchange))
                {
                    (request.Flag, var status, var message) = GrpcStatus.OfBrokenResponse(e, Sender.IsTimedOut);
                    Message.BeginTrailers(isChunked);
                    Message.Append(GrpcStatus.Header, status);
                    Message.Append(GrpcStatus.MessageHeader, message);
                    request.TrailingGrpcStatus = GrpcStatus.Parse(status);
                    break;
                }
            }

            Message.EndTrailers(isChunked);
            if (upload is null)
            {
                HasUnsentEnd = true;
            }
            else
            {
                hasStarted = true;
                client.AllowHalfClose();
                await WriteAsync(isEnd: true);
                Message.Clear();
                await upload.WhenFinished();
                IsComplete = true;
            }
        }
        catch (Exception e) when (IsFailure(e))
        {
            if (!hasStarted)
            {
                return e;
            }

            var isClientFault = _isWaitingForClient || Sender.IsClientGone || Sender.Upload?.ClientFailure is not null;
            request.Fail(Sender.IsTimedOut ? ResponseFlag.UT : isClientFault ? ResponseFlag.DC : ResponseFlag.UC);
        }

        (Status, HeadGrpcStatus) = (exchange.Response.Status, exchange.Response.Head.GrpcStatus);
        request.BytesRelayed = gzip?.SourceLength ?? length;
        _isWaitingForClient = false;
        return null;
    }

    public ValueTask WriteAsync(bool isEnd)
    {
        _isWaitingForClient = true;
        return client.WriteAsync(Message, isEnd);
    }

    private void EndWrite()
    {
        _isWaitingForClient = false;
        request.Idle.Touch();
        Message.Clear();
    }

    /// <summary>Whether a broken response ends with the status that a direct client would see, instead of a reset.</summary>
    private bool CanSendGrpcStatus(IUpstreamExchange exchange) =>
        request.Plain.Head is { IsGrpc: true, WantsTrailers: true } && request.Flag == ResponseFlag.None
        && exchange.Response is { Status: StatusCodes.Status200OK, Head.GrpcStatus: null }
        && !client.Aborted.IsCancellationRequested && Sender.Upload?.ClientFailure is null;

    private void EndHead(bool hasDate, bool closes)
    {
        Edits?.Invoke(Message);

        // An authorizer's headers may include a date.
        if (!hasDate && Message.Header("Date").Count == 0)
        {
            Utf8.TryWrite(Message.GetSpan(DateLineLength), CultureInfo.InvariantCulture, $"Date: {Time.GetUtcNow():R}\r\n", out var count);
            Message.Advance(count);
        }

        client.EditResponseHead(Message, closes);
        Message.EndHead();
        if (request.Services.Reporter.IsLogging)
        {
            request.ResponseHead = Message.Written.ToArray();
        }
        else if (request.Trace is not { IsSampled: true })
        {
            request.ForgetEdits();
        }
    }

    /// <summary>The framing toward the client, unless the body is compressed or turns out to be empty.</summary>
    private BodyFraming FramingOf(IUpstreamExchange exchange)
    {
        ref readonly var response = ref exchange.Response;

        // HTTP/2 allows both a Content-Length and trailers. HTTP/1.1 does not, and the trailers matter more.
        var losesLength = exchange.IsHttp2 && ClientTakesChunks && response.Head.Length >= 0
            && (request.IsGrpc || response.Head.AnnouncesTrailers)
            && request.Plain.Method != "HEAD" && response.Status != StatusCodes.Status304NotModified;
        return losesLength || response.Framing == BodyFraming.UntilClose ? BodyFraming.Chunked : response.Framing;
    }

    private bool SendsTrailers(IUpstreamExchange exchange, BodyFraming framing) => client.IsHttp2
        || (framing == BodyFraming.Chunked && ClientTakesChunks && TrailerContent.AreWanted(
            exchange.Response.Head.AnnouncesTrailers, request.Plain.Head.WantsTrailers, request.Connection.IsLink && request.IsFromHttp2));

    /// <summary>Applies the header edits, and adds what Kestrel would: a missing reason or date, and the framing.</summary>
    private (BodyFraming Framing, bool SendsTrailers) EndResponseHead(IUpstreamExchange exchange, bool isEmpty, bool isCompressed)
    {
        ref readonly var response = ref exchange.Response;
        if (Message.Written.Span[PlainResponse.ReasonAt] == '\r' && !client.IsHttp2)
        {
            Message.Replace(PlainResponse.ReasonAt, PlainResponse.ReasonAt, ReasonPhrases.GetReasonPhrase(response.Status));
        }

        var framing = FramingOf(exchange);
        var sendsTrailers = SendsTrailers(exchange, framing);
        if (isCompressed)
        {
            CompressionRules.DescribeCompressed(Message);
            framing = BodyFraming.Chunked;
        }
        else if (framing == BodyFraming.Chunked && response.Head.Length >= 0)
        {
            Message.Remove("Content-Length");
        }

        if (framing == BodyFraming.Chunked && isEmpty && (client.IsHttp2 || !sendsTrailers))
        {
            Message.Append("Content-Length: 0\r\n"u8);
            framing = BodyFraming.None;
        }
        else if (framing == BodyFraming.Chunked && ClientTakesChunks)
        {
            Message.Append("Transfer-Encoding: chunked\r\n"u8);
        }

        if (response.Head.IsEventStream && !Sender.HasRouteIdleTimeout)
        {
            request.Idle.Start(request.Services.Options.StreamIdleTimeout, Time.GetTimestamp());
        }

        // While an upload outlasts its response, another client's request on the same kmux stream would wait behind it.
        EndHead(response.Head.HasDate, closes: request.Connection.IsLink && Sender.Upload is { IsReceived: false } && !request.IsGrpc);
        return (framing, sendsTrailers);
    }

    /// <returns>The gRPC status among them.</returns>
    private int? CopyTrailers(ReadOnlySpan<byte> trailers, bool sendsTrailers)
    {
        int? grpcStatus = null;
        for (var fields = new FieldLines(trailers); fields.MoveNext();)
        {
            if (fields.Name.SequenceEqual("grpc-status"u8) && Utf8Parser.TryParse(fields.Value, out int code, out _))
            {
                grpcStatus = code;
            }

            if (sendsTrailers && !HttpSyntax.IsFraming(fields.Name))
            {
                Message.Append(fields.Line);
            }
        }

        return grpcStatus;
    }
}
