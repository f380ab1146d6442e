using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Http.Streams;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Http2;

/// <summary>
/// The response of an HTTP/2 stream, framed as Kestrel frames it. The headers go out with the first write or flush; without either they
/// end the stream, as a trailers-only gRPC response needs. Writes to a stream that was reset are discarded.
/// </summary>
internal sealed class Http2ResponseFeature(Http2ServerStream stream, Http2LifetimeFeature lifetime, TimeProvider time)
    : HttpResponseFeature, IHttpResponseBodyFeature, IHttpResponseTrailersFeature, IInformationalResponseWriter
{
    private readonly bool _isHead = stream.Head.Span.StartsWith("HEAD "u8);
    private Stack<(Func<object, Task> Callback, object State)>? _onStarting;
    private Stack<(Func<object, Task> Callback, object State)>? _onCompleted;
    private PipeWriter? _writer;
    private long? _remaining;
    private bool _hasStarted;
    private bool _hasEnded;

    public override bool HasStarted => _hasStarted;

    public IHeaderDictionary Trailers { get; set; } = new HeaderDictionary();

    public Stream Stream => field ??= new BodyStream(this);

    public PipeWriter Writer => _writer ??= PipeWriter.Create(Stream, new StreamPipeWriterOptions(leaveOpen: true));

    /// <summary>Content-Length describes a body that is not sent (RFC 9110 section 8.6).</summary>
    private bool OmitsBody => _isHead || StatusCode == StatusCodes.Status304NotModified;

    private bool ForbidsBody => StatusCode is StatusCodes.Status204NoContent or StatusCodes.Status205ResetContent
        or StatusCodes.Status304NotModified;

    public override void OnStarting(Func<object, Task> callback, object state) => (_onStarting ??= new()).Push((callback, state));

    public override void OnCompleted(Func<object, Task> callback, object state) => (_onCompleted ??= new()).Push((callback, state));

    public Task RunCompletedCallbacksAsync() => RunAsync(_onCompleted);

    public void DisableBuffering()
    {
        // Every write already goes straight to the stream.
    }

    public Task SendFileAsync(string path, long offset, long? count, CancellationToken cancellationToken = default) =>
        SendFileFallback.SendFileAsync(Stream, path, offset, count, cancellationToken);

    public ValueTask SendAsync(int status, IEnumerable<HeaderField> fields)
    {
        var headers = new HeaderDictionary();
        foreach (var (name, value) in InformationalResponseWriter.Forwardable(fields).Where(f => FieldText.IsValid(f.Name, f.Value)))
        {
            headers[name] = StringValues.Concat(headers[name], value);
        }

        stream.WriteHead(FieldText.Head(status, headers), endStream: false);
        return ValueTask.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken = default) => WriteAsync(default, cancellationToken).AsTask();

    /// <exception cref="InvalidOperationException">The body is shorter than its Content-Length, or a field is invalid.</exception>
    public async Task CompleteAsync()
    {
        if (_hasEnded)
        {
            return;
        }

        if (_writer is not null)
        {
            await _writer.CompleteAsync();
        }

        await PrepareAsync();
        if (_remaining > 0)
        {
            throw new InvalidOperationException($"The response body is {_remaining} bytes shorter than its Content-Length.");
        }

        var trailers = FieldText.Trailers(Trailers);
        var isHeadersOnly = !_hasStarted && trailers.Length == 0;
        if (!_hasStarted)
        {
            WriteHead(isEmpty: true, endStream: isHeadersOnly);
        }

        _hasEnded = true;
        lifetime.OnResponseComplete();
        if (!isHeadersOnly)
        {
            stream.WriteTrailers(trailers);
        }
    }

    /// <summary>After an unhandled exception: an empty 500, or a reset if the response has started.</summary>
    public void Fail()
    {
        if (!_hasStarted)
        {
            (StatusCode, Headers, _hasEnded) = (StatusCodes.Status500InternalServerError, new HeaderDictionary(), true);
            WriteHead(isEmpty: true, endStream: true);
        }
        else if (!_hasEnded)
        {
            lifetime.Abort();
        }
    }

    private static async Task RunAsync(Stack<(Func<object, Task> Callback, object State)>? callbacks)
    {
        while (callbacks is not null && callbacks.TryPop(out var next))
        {
            await next.Callback(next.State);
        }
    }

    /// <summary>Gives the callbacks their last chance to change the headers.</summary>
    private async Task PrepareAsync()
    {
        if (_hasStarted)
        {
            return;
        }

        await RunAsync(_onStarting);
        _remaining = OmitsBody ? null : Headers.ContentLength;
    }

    private void WriteHead(bool isEmpty, bool endStream)
    {
        if (StatusCode == StatusCodes.Status204NoContent || (stream.Protocol is not null && StatusCode is >= 200 and < 300))
        {
            // RFC 9110 section 8.6.
            Headers.ContentLength = _remaining = null;
        }
        else if ((isEmpty || ForbidsBody) && !OmitsBody)
        {
            Headers.ContentLength ??= 0;
        }

        if (Headers.Date.Count == 0)
        {
            Headers.Date = HeaderUtilities.FormatDate(time.GetUtcNow());
        }

        var head = FieldText.Head(StatusCode, Headers);
        _hasStarted = true;
        if (endStream)
        {
            lifetime.OnResponseComplete();
        }

        stream.WriteHead(head, endStream);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask WriteAsync(ReadOnlyMemory<byte> data, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        await PrepareAsync();
        data = _isHead ? default : data;
        if (!data.IsEmpty && (data.Length > _remaining || ForbidsBody || _hasEnded))
        {
            throw new InvalidOperationException($"The body of a {StatusCode} response exceeds its length by up to {data.Length} bytes.");
        }

        if (!_hasStarted)
        {
            WriteHead(isEmpty: false, endStream: false);
        }

        if (data.IsEmpty)
        {
            return;
        }

        if ((_remaining -= data.Length) == 0)
        {
            lifetime.OnResponseComplete();
        }

        try
        {
            // Part of the data may be sent already, so a canceled write resets the stream.
            var write = stream.WriteAsync(data, endStream: false);
            using var reset = write.IsCompleted
                ? default
                : cancellation.UnsafeRegister(static f => ((Http2LifetimeFeature)f!).Abort(), lifetime);
            await write;
        }
        catch (IOException)
        {
            lifetime.OnStreamReset();
            cancellation.ThrowIfCancellationRequested();
        }
    }

    private sealed class BodyStream(Http2ResponseFeature response) : WriteOnlyStream
    {
        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            response.WriteAsync(buffer, cancellationToken);

        public override Task FlushAsync(CancellationToken cancellationToken) => response.StartAsync(cancellationToken);
    }
}
