using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.Proxy.Core.Tests.Http.Hpack;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.Http2Wire;

namespace Konsul.Mesh.Proxy.Core.Tests.Http.Http2;

/// <summary>An <see cref="Http2ServerConnection"/> on a manual clock. The test plays both its client and its handlers.</summary>
internal sealed class ServerRig : IDisposable
{
    public static readonly TimeSpan Limit = Eventually.DefaultTimeout;

    public static readonly Http2ServerOptions Defaults = new()
    {
        Buffers = new BufferBudget(),
        MaxStreams = 100,
        MaxHeadBytes = 4096,
        MaxRequestLineBytes = 512,
        MaxHeaderCount = 20,
        IdleTimeout = TimeSpan.FromMinutes(2),
        HeadTimeout = TimeSpan.FromSeconds(10),
    };

    private readonly Channel<Http2ServerStream> _accepted = Channel.CreateUnbounded<Http2ServerStream>();
    private readonly NetworkStream _client;

    /// <param name="options">Null for <see cref="Defaults"/>.</param>
    /// <param name="preface">The client's first bytes; null for the magic and empty SETTINGS.</param>
    /// <param name="wrap">Decorates the server's end.</param>
    public ServerRig(Http2ServerOptions? options = null, byte[]? preface = null, Func<Stream, Stream>? wrap = null)
    {
        (_client, var server) = Connect();
        Server = new Http2ServerConnection(wrap?.Invoke(server) ?? server, options ?? Defaults, Time, s => _accepted.Writer.TryWrite(s));
        Running = Server.RunAsync();
        _client.Write(preface ?? [.. Magic, .. Frame(Settings, 0, 0)]);
    }

    public static byte[] Magic => [.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8];

    public ManualTimeProvider Time { get; } = new();

    public Http2ServerConnection Server { get; }

    public Task Running { get; }

    /// <summary>Streams that were delivered and not taken by <see cref="AcceptAsync"/>.</summary>
    public int Waiting => _accepted.Reader.Count;

    public static (NetworkStream Client, NetworkStream Server) Connect()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var client = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        client.Connect(listener.LocalEndpoint);
        var server = listener.AcceptSocket();
        server.NoDelay = true;
        return (new NetworkStream(client, ownsSocket: true), new NetworkStream(server, ownsSocket: true));
    }

    /// <param name="fields">"name=value", separated by "|".</param>
    public static byte[] Block(string fields) =>
    [
        .. fields.Split('|').Select(f => f.Split('=', 2))
            .SelectMany(f => (byte[])[0, .. HpackRoundTripTests.Text(f[0]), .. HpackRoundTripTests.Text(f[1])]),
    ];

    public static byte[] Request(int stream, bool endStream, string? fields = null) =>
        Frame(Headers, (byte)(EndHeaders | (endStream ? EndStream : 0)), stream, fields is null ? Get : Block(fields));

    public static byte[] Number(int value) => [(byte)(value >> 24), (byte)(value >> 16), (byte)(value >> 8), (byte)value];

    /// <summary>Text form, with "|" for each line end.</summary>
    public static string Show(ReadOnlyMemory<byte> text) =>
        Encoding.Latin1.GetString(text.Span).Replace("\r\n", "|", StringComparison.Ordinal);

    public static async Task<byte[]> ReadToEndAsync(Http2Stream stream)
    {
        var (all, buffer) = (new MemoryStream(), new byte[20_000]);
        while (await stream.ReadAsync(buffer).AsTask().WaitAsync(Limit) is > 0 and var count)
        {
            all.Write(buffer, 0, count);
        }

        return all.ToArray();
    }

    public ValueTask SendAsync(byte[] frames) => _client.WriteAsync(frames);

    public Task<Http2ServerStream> AcceptAsync() => _accepted.Reader.ReadAsync().AsTask().WaitAsync(Limit);

    public async Task<Http2ServerStream> OpenAsync(int stream, bool endStream, string? fields = null)
    {
        await SendAsync(Request(stream, endStream, fields));
        await ExchangeAsync();
        return await AcceptAsync();
    }

    /// <returns>Null once the server has closed the connection.</returns>
    public async Task<(FrameHeader Header, byte[] Payload)?> ReadAsync()
    {
        try
        {
            var head = new byte[FrameHeader.Size];
            await _client.ReadExactlyAsync(head).AsTask().WaitAsync(Limit);
            var payload = new byte[FrameHeader.Read(head).Length];
            await _client.ReadExactlyAsync(payload).AsTask().WaitAsync(Limit);
            return (FrameHeader.Read(head), payload);
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>Sends frames, and describes what the server has sent once it has acted on them.</summary>
    public async Task<string> ExchangeAsync(byte[]? frames = null)
    {
        // The second PING waits for what the first one's read set off.
        var seen = new List<string>();
        var ping = Frame(Ping, 0, 0, "exchange"u8);
        await SendAsync([.. frames ?? [], .. ping]);
        if (await ReadUntilPingAsync(seen))
        {
            await SendAsync(ping);
            await ReadUntilPingAsync(seen);
        }

        return string.Join('|', seen);
    }

    /// <summary>Describes what the server sends until it closes the connection.</summary>
    public async Task<string> ReadToCloseAsync()
    {
        var seen = new List<string>();
        Assert.False(await ReadUntilPingAsync(seen));
        return string.Join('|', seen);
    }

    public void CloseClient() => _client.Dispose();

    public void Dispose()
    {
        _client.Dispose();
        Server.Dispose();
    }

    private async Task<bool> ReadUntilPingAsync(List<string> seen)
    {
        while (await ReadAsync() is var (frame, payload))
        {
            var end = frame.Has(FrameHeader.EndStream) ? " end" : "";
            switch (frame.Type)
            {
                case FrameType.Ping when payload.AsSpan().SequenceEqual("exchange"u8):
                    Assert.True(frame.Has(FrameHeader.Ack));
                    return true;
                case FrameType.Settings:
                case FrameType.WindowUpdate when frame.Stream == 0:
                    break;
                case FrameType.Headers:
                    var fields = new Mesh.Http.Hpack.HpackDecoder(1 << 20).Decode(payload);
                    seen.Add($"Headers {frame.Stream} {string.Join(", ", HpackDecoderTests.Lines(fields))}{end}");
                    break;
                case FrameType.Data:
                    seen.Add($"Data {frame.Stream} {payload.Length}{end}");
                    break;
                case FrameType.Reset:
                    seen.Add($"Reset {frame.Stream} {(Http2ErrorCode)payload[3]}");
                    break;
                case FrameType.GoAway:
                    seen.Add($"GoAway {BinaryPrimitives.ReadInt32BigEndian(payload)} {(Http2ErrorCode)payload[7]}");
                    break;
                default:
                    seen.Add($"{frame.Type} {frame.Stream}");
                    break;
            }
        }

        return false;
    }
}
