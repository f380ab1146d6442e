using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using System.Text;
using System.Threading.Tasks.Sources;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.HttpRules;

/// <summary>
/// Kestrel's input on an HTTP/1.x connection. It disguises two request lines that common servers accept and Kestrel has no option to allow:
/// a target with non-ASCII bytes, and an HTTP/1.0 POST or PUT, for which Kestrel demands a Content-Length. It also notes the Connection
/// header, which Kestrel reduces to the option that it knows.
/// </summary>
internal sealed class RequestLineReader(IDuplexPipe connection) : PipeReader, IDuplexPipe, IValueTaskSource<ReadResult>
{
    private readonly PipeReader _inner = connection.Input;
    private readonly List<string> _connectionOptions = [];
    private ValueTaskAwaiter<ReadResult> _pending;
    private ManualResetValueTaskSourceCore<ReadResult> _source;
    private Action? _onRead;
    private ReadOnlySequence<byte> _buffer;
    private (string Method, string Target)? _sent;
    private bool _isDisguised;
    private bool _isInHead;
    private bool _isInChunkedBody;
    private ChunkedBodyTracker _chunks;

    /// <summary>Bytes before the next request line; <see cref="long.MaxValue"/> while that is unknown.</summary>
    private long _remaining;

    /// <summary>Whether Kestrel has begun to read a request's head. When the connection is over, that was no valid request.</summary>
    public bool HasUnparsedInput { get; private set; }

    PipeReader IDuplexPipe.Input => this;

    PipeWriter IDuplexPipe.Output => connection.Output;

    /// <summary>Restores the method of a request whose head Kestrel has just parsed, and applies its Connection header.</summary>
    /// <returns>The target as the client sent it.</returns>
    public string BeginRequest(IHttpRequestFeature request)
    {
        foreach (var options in _connectionOptions)
        {
            HeaderRules.RemoveNamedByConnection(request.Headers, options);
        }

        _connectionOptions.Clear();
        (_isInHead, HasUnparsedInput) = (false, false);
        (_isInChunkedBody, _chunks) = (request.Headers.TransferEncoding.Count > 0, default);
        _remaining = _isInChunkedBody ? long.MaxValue : request.Headers.ContentLength ?? 0;
        if (_sent is not var (method, target))
        {
            return request.RawTarget;
        }

        (_sent, request.Method) = (null, method);
        return target;
    }

    /// <summary>The request body has been read to its end.</summary>
    public void ExpectRequest() => (_isInChunkedBody, _remaining) = (false, 0);

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        var read = _inner.ReadAsync(cancellationToken);
        return !read.IsCompleted ? WaitAsync(read) : read.IsCompletedSuccessfully ? new(Inspect(read.Result)) : read;
    }

    public override bool TryRead(out ReadResult result)
    {
        if (!_inner.TryRead(out result))
        {
            return false;
        }

        result = Inspect(result);
        return true;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        if (_isDisguised)
        {
            // Kestrel consumes or rejects a complete request line at once.
            _isDisguised = false;
            return;
        }

        // Kestrel drains an unread request body without signaling when it is done.
        var bytes = _buffer.IsEmpty ? default : _buffer.Slice(_buffer.Start, consumed);
        _remaining -= bytes.Length;
        if (_isInHead)
        {
            NoteConnectionOptions(bytes);
        }

        if (_isInChunkedBody && _chunks.Advance(bytes))
        {
            (_isInChunkedBody, _remaining) = (false, 0);
        }

        _buffer = default;
        _inner.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => _inner.CancelPendingRead();

    public override void Complete(Exception? exception = null) => _inner.Complete(exception);

    ReadResult IValueTaskSource<ReadResult>.GetResult(short token) => _source.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<ReadResult>.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource<ReadResult>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _source.OnCompleted(continuation, state, token, flags);

    /// <summary>Nearly every request begins with a read that waits, and an async method would allocate for each.</summary>
    private ValueTask<ReadResult> WaitAsync(ValueTask<ReadResult> read)
    {
        _source.Reset();
        _pending = read.GetAwaiter();
        _pending.UnsafeOnCompleted(_onRead ??= OnRead);
        return new ValueTask<ReadResult>(this, _source.Version);
    }

    private void OnRead()
    {
        ReadResult result;
        try
        {
            result = Inspect(_pending.GetResult());
        }
        catch (Exception e)
        {
            _source.SetException(e);
            return;
        }

        _source.SetResult(result);
    }

    /// <param name="head">Whole lines, as Kestrel consumes them.</param>
    private void NoteConnectionOptions(in ReadOnlySequence<byte> head)
    {
        var name = "connection:"u8;
        var reader = new SequenceReader<byte>(head);
        while (reader.TryReadTo(out ReadOnlySpan<byte> line, (byte)'\n'))
        {
            if (line.Length > name.Length && Ascii.EqualsIgnoreCase(line[..name.Length], name))
            {
                _connectionOptions.Add(Encoding.Latin1.GetString(line[name.Length..]));
            }
        }
    }

    private ReadResult Inspect(ReadResult result)
    {
        _buffer = result.Buffer;
        if (_remaining > 0)
        {
            return result;
        }

        var reader = new SequenceReader<byte>(_buffer);
        reader.AdvancePastAny((byte)'\r', (byte)'\n');
        HasUnparsedInput |= !reader.End;
        if (!reader.TryReadTo(out ReadOnlySpan<byte> line, (byte)'\n'))
        {
            return result;
        }

        (_remaining, _isInHead) = (long.MaxValue, true);
        var needsLength = line.EndsWith(" HTTP/1.0\r"u8) && (line.StartsWith("POST "u8) || line.StartsWith("PUT "u8));
        if ((!needsLength && Ascii.IsValid(line))
            || Encoding.Latin1.GetString(line).Split(' ') is not [var method, var target, var version])
        {
            return result;
        }

        (_sent, _isDisguised, _buffer) = ((HttpMethods.GetCanonicalizedValue(method), target), true, default);
        _inner.AdvanceTo(reader.Position);
        var disguised = $"{(needsLength ? "X" : "")}{method} {OriginalTarget.PercentEncode(target)} {version}\n";
        return new ReadResult(new ReadOnlySequence<byte>(Encoding.Latin1.GetBytes(disguised)), result.IsCanceled, isCompleted: false);
    }
}
