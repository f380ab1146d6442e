using System.Buffers.Text;
using System.Globalization;
using System.Text.Unicode;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>
/// Relays the response. Available data is coalesced into one write, nothing waits for more, and no buffer is held while the upstream is
/// silent.
/// </summary>
internal sealed partial class FastPathRequest
{
    private const int DateLineLength = 37;
    private volatile bool _isWriting;

    private bool IsTimedOut => _isTimedOut || _progress.Timeouts is { IsRequestTimedOut: true };

    private bool IsClientGone => client.Aborted.IsCancellationRequested || _upload?.ClientFailure is not null;

    /// <returns>Null when more of the head must arrive first.</returns>
    private bool? TryCopyHead(IUpstreamExchange exchange, int received, out PlainResponse response)
    {
        var bytes = exchange.Received(received);
        var limit = Math.Min(options.MaxResponseHeadBytes, PlainResponse.MaxHeadBytes);
        var isPlain = PlainResponse.TryCopy(
            bytes[..Math.Min(bytes.Length, limit)], Plain.Method == "HEAD", exchange.IsHttp2, Message, out response);
        if (isPlain is not true)
        {
            Message.Clear();
        }

        return isPlain is null && bytes.Length >= limit ? false : isPlain;
    }

    private async Detached RelayAsync(IUpstreamExchange exchange, PlainResponse response)
    {
        var (flag, isAborted, grpcStatus, length) = (ResponseFlag.None, true, response.Head.GrpcStatus, 0L);
        Exception? unsent = null;
        var hasStarted = false;
        var limit = _progress.Timeouts?.Attempt.UnsafeRegister(static r => ((FastPathRequest)r!).Interrupt(), this) ?? default;
        try
        {
            // An error means that the upstream does not want the rest. A gRPC call ends with its response.
            var upload = _upload is { IsComplete: false } && response.Status < 400 && !Plain.Head.IsGrpc ? _upload : null;
            if (upload is not null)
            {
                exchange.KeepUploading();
            }

            exchange.BeginBody(response);
            var more = exchange.ReadAsync(Memory<byte>.Empty);
            var (framing, sendsTrailers) = EndResponseHead(response, exchange, more.IsCompletedSuccessfully && exchange.HasEnded);
            var isChunked = framing == BodyFraming.Chunked && !client.IsHttp2;
            while (true)
            {
                if (Message.Count > 0 && (!more.IsCompleted || Message.IsFull))
                {
                    hasStarted = _isWriting = true;
                    _idle.Touch();
                    await client.WriteAsync(Message, isEnd: false);
                    _isWriting = false;
                    Message.Clear();
                }

                try
                {
                    await more;
                    if (exchange.HasEnded)
                    {
                        Message.BeginTrailers(isChunked);
                        grpcStatus = CopyTrailers(exchange.Trailers, sendsTrailers) ?? grpcStatus;
                        break;
                    }

                    var count = await exchange.ReadAsync(Message.GetBodyMemory(exchange.SizeHint, isChunked));

                    // An HTTP/2 app may send data after HEAD, 204 or 304, which an HTTP/1.1 client would take for its next response.
                    count = framing == BodyFraming.None ? 0 : count;
                    Message.AdvanceBody(count, isChunked);
                    length += count;
                    more = exchange.ReadAsync(Memory<byte>.Empty);
                }
                catch (Exception e) when (IsFailure(e) && (hasStarted || length > 0) && framing == BodyFraming.Chunked
                    && CanSendGrpcStatus(response))
                {
                    (flag, var status, var message) = GrpcStatus.OfBrokenResponse(e, IsTimedOut);
                    Message.BeginTrailers(isChunked);
                    Message.Append(GrpcStatus.Header, status);
                    Message.Append(GrpcStatus.MessageHeader, message);
                    grpcStatus = GrpcStatus.Parse(status);
                    break;
                }
            }

            Message.EndTrailers(isChunked);
            if (upload is not null)
            {
                client.AllowHalfClose();
            }

            hasStarted = _isWriting = true;
            await client.WriteAsync(Message, isEnd: true);
            Message.Clear();
            await (upload?.WhenFinished() ?? Task.CompletedTask);
            isAborted = false;
        }
        catch (Exception e) when (IsFailure(e) && !hasStarted && length == 0)
        {
            unsent = e;
        }
        catch (Exception e) when (IsFailure(e))
        {
            flag = IsTimedOut ? ResponseFlag.UT : _isWriting || IsClientGone ? ResponseFlag.DC : ResponseFlag.UC;
        }
        finally
        {
            _isWriting = false;
            limit.Unregister();
            Message.Clear();
            if (unsent is null)
            {
                End(response.Status, length, grpcStatus, flag, isAborted, Plain.Head.IsGrpc ? null : _upload?.WhenFinished());
            }
            else
            {
                (_progress.Failure, _progress.Reason) = (unsent, FallbackReason.UpstreamFailure);
                FallBack(isStreamed: _upload is not null);
            }
        }
    }

    /// <summary>Ends whatever the request waits for, because a timeout has expired.</summary>
    private void Interrupt()
    {
        if (_isWriting)
        {
            client.Abort();
        }

        _exchange?.Abort();
    }

    private static bool IsFailure(Exception e) => e is OperationCanceledException || Http1Exchange.IsConnectionFailure(e);

    /// <summary>Whether a broken response ends with the status that a direct client would see, instead of a reset.</summary>
    private bool CanSendGrpcStatus(in PlainResponse response) =>
        Plain.Head is { IsGrpc: true, WantsTrailers: true } && response is { Status: StatusCodes.Status200OK, Head.GrpcStatus: null }
        && _progress.Flag == ResponseFlag.None && !IsClientGone;

    /// <summary>Applies the header edits, and adds what Kestrel would: a missing reason or date, and the framing.</summary>
    private (BodyFraming Framing, bool SendsTrailers) EndResponseHead(in PlainResponse response, IUpstreamExchange exchange, bool isEmpty)
    {
        var (framing, head) = (response.Framing == BodyFraming.UntilClose ? BodyFraming.Chunked : response.Framing, Plain.Head);
        if (Message.Written.Span[PlainResponse.ReasonAt] == '\r' && !client.IsHttp2)
        {
            Message.Replace(PlainResponse.ReasonAt, PlainResponse.ReasonAt, ReasonPhrases.GetReasonPhrase(response.Status));
        }

        if (exchange.IsHttp2 && !client.IsHttp2 && response.Head.Length >= 0 && (head.IsGrpc || response.Head.AnnouncesTrailers)
            && Plain.Method != "HEAD" && response.Status != StatusCodes.Status304NotModified)
        {
            // HTTP/2 allows both a Content-Length and trailers. HTTP/1.1 does not, and the trailers matter more.
            Message.Remove("Content-Length");
            framing = BodyFraming.Chunked;
        }

        var sendsTrailers = client.IsHttp2 || (framing == BodyFraming.Chunked
            && TrailerContent.AreWanted(response.Head.AnnouncesTrailers, head.WantsTrailers, connection.IsLink && head.IsFromHttp2));
        if (framing == BodyFraming.Chunked && isEmpty && (client.IsHttp2 || !sendsTrailers))
        {
            Message.Append("Content-Length: 0\r\n"u8);
            framing = BodyFraming.None;
        }
        else if (framing == BodyFraming.Chunked && !client.IsHttp2)
        {
            Message.Append("Transfer-Encoding: chunked\r\n"u8);
        }

        if (response.Head.IsEventStream)
        {
            _idle.Start(options.StreamIdleTimeout, time.GetTimestamp());
        }

        // While an upload outlasts its response, another client's request on the same kmux stream would wait behind it.
        EndHead(response.Head.HasDate, closes: connection.IsLink && _upload is { IsReceived: false } && !head.IsGrpc);
        return (framing, sendsTrailers);
    }

    private void EndHead(bool hasDate, bool closes)
    {
        _progress.Hash.SetCookies(Message);
        _progress.Plan?.Steps?.ResponseHeaders?.Apply(Message);
        _progress.ResponseHeaders?.Apply(Message);
        if (!hasDate)
        {
            Utf8.TryWrite(Message.GetSpan(DateLineLength), CultureInfo.InvariantCulture, $"Date: {time.GetUtcNow():R}\r\n", out var count);
            Message.Advance(count);
        }

        client.EditResponseHead(Message, closes);
        Message.EndHead();
        _request.ResponseHead = reporter.IsLogging ? Message.Written.ToArray() : null;
    }

    private async Detached ReplyAsync(LocalReply reply, Task? upload)
    {
        // A client whose requests are all rejected at once would otherwise grow the stack with each of them.
        await new LoopYield();
        var (status, isAborted) = (reply.HttpStatus(Plain.Head.IsGrpc), reply.AbortsConnection);
        Message.AppendStatusLine(status);
        var body = reply.Render(Message, Plain.Head.IsGrpc);
        var grpcStatus = GrpcStatus.Parse(Message.Header(GrpcStatus.Header).ToString());
        Message.Append("Content-Length", body.Length.ToString(CultureInfo.InvariantCulture));
        EndHead(hasDate: false, reply.ClosesConnection);
        Message.Append(body = Plain.Method == "HEAD" ? [] : body);
        try
        {
            _isWriting = true;
            await client.WriteAsync(Message, isEnd: true);
            await Task.Delay(isAborted ? LocalReply.AbortDelay : TimeSpan.Zero, time);
        }
        catch (Exception e) when (IsFailure(e))
        {
            isAborted = true;
        }

        _isWriting = false;
        Message.Clear();
        End(status, body.Length, grpcStatus, reply.Flag, isAborted, upload);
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
