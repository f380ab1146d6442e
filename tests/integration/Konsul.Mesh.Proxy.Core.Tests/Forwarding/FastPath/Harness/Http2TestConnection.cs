using System.Buffers.Binary;
using System.Net.Security;
using System.Text;
using Konsul.Mesh.Http.Hpack;
using Konsul.Mesh.Proxy.Core.Tests.Http.Hpack;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.Http2Wire;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;

/// <summary>
/// An HTTP/2 client, or an app if <c>accept</c> is set. It obeys the peer's flow control and imposes none, and sends fields unvalidated.
/// </summary>
internal sealed class Http2TestConnection : TestConnection
{
    private const int MaxFrame = 16_384;
    private const int DefaultWindow = 65_535;
    private const byte Ack = 1;
    private const byte InitialWindowSize = 4;

    private readonly Lock _lock = new();
    private readonly Dictionary<int, Http2Exchange> _streams = [];
    private readonly HpackDecoder _decoder = new(1 << 20);
    private readonly Action<Exchange>? _accept;
    private int _window = DefaultWindow;
    private int _initialWindow = DefaultWindow;
    private int _lastId = -1;
    private bool _isClosed;

    public Http2TestConnection(Stream stream, Action<Exchange>? accept = null)
        : base(stream)
    {
        _accept = accept;
        Post([
            .. accept is null ? Preface : [], .. Frame(Settings, 0, 0, [0, InitialWindowSize, .. Int32(1 << 30)]),
            .. Frame(WindowUpdate, 0, 0, Int32(int.MaxValue - DefaultWindow)),
        ]);
    }

    private static ReadOnlySpan<byte> Preface => "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8;

    public override Exchange Open()
    {
        lock (_lock)
        {
            _lastId += 2;
            var stream = _streams[_lastId] = new Http2Exchange(this, _lastId);
            if (_isClosed)
            {
                stream.OnFailure("closed");
            }

            return stream;
        }
    }

    public override async Task RunAsync()
    {
        var failure = "closed";
        try
        {
            await Stream.ReadExactlyAsync(new byte[_accept is null ? 0 : Preface.Length]);
            while (true)
            {
                var (type, flags, id, payload) = await ReadFrameAsync();
                for (var last = flags; type == Headers && (last & EndHeaders) == 0;)
                {
                    (_, last, _, var more) = await ReadFrameAsync();
                    payload = [.. payload, .. more];
                }

                lock (_lock)
                {
                    Handle(type, flags, id, payload);
                }
            }
        }
        catch (Exception e)
        {
            failure = e is IOException or ObjectDisposedException ? failure : e.ToString();
        }
        finally
        {
            lock (_lock)
            {
                _isClosed = true;
                IsReusable &= _streams.Values.All(s => s.HasEnded);
                _streams.Values.ToList().ForEach(s => s.OnFailure(failure));
            }
        }
    }

    private static byte[] Int32(int value) => [(byte)(value >> 24), (byte)(value >> 16), (byte)(value >> 8), (byte)value];

    /// <summary>Literals without indexing (RFC 7541 section 6.2.2).</summary>
    private static byte[] Encode(IEnumerable<string> fields)
    {
        List<byte> block = [];
        foreach (var field in fields)
        {
            block.Add(0);
            foreach (var text in field.Split(": ", 2))
            {
                block.Add((byte)Math.Min(text.Length, 127));
                for (var rest = text.Length - 127; rest >= 0; rest = rest < 128 ? -1 : rest >> 7)
                {
                    block.Add((byte)(rest < 128 ? rest : rest | 128));
                }

                block.AddRange(Encoding.Latin1.GetBytes(text));
            }
        }

        return [.. block];
    }

    private async Task<(byte Type, byte Flags, int Id, byte[] Payload)> ReadFrameAsync()
    {
        var header = new byte[9];
        await Stream.ReadExactlyAsync(header);
        var payload = new byte[BinaryPrimitives.ReadInt32BigEndian(header) >>> 8];
        Assert.InRange(payload.Length, 0, MaxFrame);
        await Stream.ReadExactlyAsync(payload);
        return (header[3], header[4], BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(5)), payload);
    }

    private void Handle(byte type, byte flags, int id, byte[] payload)
    {
        var stream = _streams.GetValueOrDefault(id);
        switch (type)
        {
            case Headers:
                HandleHeaders(stream ?? (_streams[id] = new Http2Exchange(this, id)), payload, (flags & EndStream) != 0);
                break;
            case Data:
                stream!.OnData(Encoding.Latin1.GetString(payload));
                if ((flags & EndStream) != 0)
                {
                    stream.OnEnd([]);
                }

                break;
            case Reset:
                stream?.OnFailure($"reset {BinaryPrimitives.ReadInt32BigEndian(payload)}");
                break;
            case Settings when flags != Ack:
                foreach (var setting in payload.Chunk(6).Where(s => s[1] == InitialWindowSize))
                {
                    _initialWindow = BinaryPrimitives.ReadInt32BigEndian(setting.AsSpan(2));
                }

                Post(Frame(Settings, Ack, 0));
                break;
            case Ping when flags != Ack:
                Post(Frame(Ping, Ack, 0, payload));
                break;
            case GoAway:
                IsReusable = false;
                break;
            case WindowUpdate when id == 0:
                _window += BinaryPrimitives.ReadInt32BigEndian(payload);
                break;
            case WindowUpdate:
                stream?.Credit += BinaryPrimitives.ReadInt32BigEndian(payload);
                break;
        }

        if (type is Settings or WindowUpdate)
        {
            _streams.Values.ToList().ForEach(s => s.Flush());
        }
    }

    private void HandleHeaders(Http2Exchange stream, byte[] block, bool ends)
    {
        var lines = HpackDecoderTests.Lines(_decoder.Decode(block));
        if (stream.Head is not null)
        {
            Assert.True(ends);
            stream.OnEnd(lines);
            return;
        }

        // A gRPC client takes a status in the head only if that frame ends the stream.
        var head = new Message(string.Join("\r\n", lines), "");
        var start = _accept is null ? $"HTTP/2.0 {head[":status"]}" : $"{head[":method"]} {head[":path"]} HTTP/2.0";
        var isMarked = ends && (head["grpc-status"] is not null || head[":method"] == "GET");
        stream.OnHead(new Message($"{start}{(isMarked ? " END_STREAM" : "")}\r\n{head.Head}", ""));
        if (ends)
        {
            stream.OnEnd([]);
        }

        _accept?.Invoke(stream);
    }

    private sealed class Http2Exchange(Http2TestConnection connection, int id) : Exchange
    {
        private readonly Queue<(byte Type, byte[] Payload, bool Ends)> _unsent = [];
        private int _offset;

        /// <summary>Window updates received, less the bytes sent.</summary>
        public int Credit { get; set; }

        public override void Abort(int errorCode = 2)
        {
            OnFailure("aborted here");
            connection.Post(Frame(Reset, 0, id, Int32(errorCode)));
        }

        public override void Disconnect()
        {
            OnFailure("aborted here");
            connection.Close();
        }

        public void Flush()
        {
            List<byte> output = [];
            while (Failure is null && _unsent.TryPeek(out var next))
            {
                var count = Math.Min(next.Payload.Length - _offset, MaxFrame);
                if (next.Type == Data && count > 0)
                {
                    count = Math.Min(count, Math.Min(connection._window, connection._initialWindow + Credit));
                    if (count <= 0)
                    {
                        break;
                    }

                    (connection._window, Credit) = (connection._window - count, Credit - count);
                }

                var (isFirst, isLast) = (_offset == 0, _offset + count == next.Payload.Length);
                var flags = next.Type == Data
                    ? (next.Ends && isLast ? EndStream : 0)
                    : (next.Ends && isFirst ? EndStream : 0) | (isLast ? EndHeaders : 0);
                var type = next.Type == Headers && !isFirst ? Continuation : next.Type;
                output.AddRange(Frame(type, (byte)flags, id, next.Payload.AsSpan(_offset, count)));
                _offset = isLast ? 0 : _offset + count;
                if (isLast)
                {
                    _unsent.Dequeue();
                }
            }

            if (output.Count > 0)
            {
                connection.Post([.. output]);
            }
        }

        protected override void Transmit(string? head, string data, string? trailers)
        {
            lock (connection._lock)
            {
                if (head is not null)
                {
                    _unsent.Enqueue((Headers, Encode(FieldsOf(head.Split(Separator))), data.Length == 0 && trailers == ""));
                }

                if (data.Length > 0 || (head is null && trailers == ""))
                {
                    _unsent.Enqueue((Data, Encoding.Latin1.GetBytes(data), trailers == ""));
                }

                if (trailers is { Length: > 0 })
                {
                    _unsent.Enqueue((Headers, Encode(trailers.Split(Separator)), true));
                }

                Flush();
            }
        }

        private string[] FieldsOf(string[] lines)
        {
            var start = lines[0].Split(' ', 2);
            var hosts = lines[1..].ToLookup(l => l.StartsWith("host: ", StringComparison.Ordinal));
            return connection._accept is not null
                ? [$":status: {start[0]}", .. lines[1..]]
                : [$":method: {start[0]}", connection.Stream is SslStream ? ":scheme: https" : ":scheme: http", $":path: {start[1]}",
                    .. hosts[true].Select(h => $":authority{h[4..]}"), .. hosts[false]];
        }
    }
}
