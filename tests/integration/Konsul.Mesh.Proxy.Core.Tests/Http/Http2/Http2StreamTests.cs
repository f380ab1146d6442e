using System.Buffers.Binary;
using System.Net;
using System.Text;
using System.Threading.Channels;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.TestKit;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.Http2Wire;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.ServerRig;

namespace Konsul.Mesh.Proxy.Core.Tests.Http.Http2;

/// <summary>The pool's text-form streams and <see cref="HttpClient"/> against the server.</summary>
public sealed class Http2StreamTests : IDisposable
{
    private static readonly byte[] Post = [.. "POST /echo HTTP/1.1\r\nHost: app\r\nTE: trailers\r\n\r\n"u8];
    private static readonly byte[] Ok = [.. "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\n\r\n"u8];
    private readonly Channel<Http2ServerStream> _accepted = Channel.CreateUnbounded<Http2ServerStream>();
    private readonly ManualTimeProvider _time = new();
    private readonly Http2ConnectionPool _pool;
    private readonly HttpMessageInvoker _invoker;
    private Action<Http2ServerStream> _accept;

    public Http2StreamTests()
    {
        _accept = stream => _accepted.Writer.TryWrite(stream);
        _pool = PoolOf(Dial);
        _invoker = new HttpMessageInvoker(_pool);
    }

    [Fact]
    public async Task Streams_ConcurrentWithRandomSizes_AreEchoedIntact()
    {
        _accept = stream => _ = EchoAsync(stream);
        Assert.Null(_pool.TryBegin(Post, endStream: false));

        await Task.WhenAll(Enumerable.Range(0, 40).Select(seed => Task.Run(async () =>
        {
            var random = new Random(seed);
            var body = new byte[seed % 8 == 0 ? 1_500_000 : random.Next(40_000)];
            random.NextBytes(body);
            using var stream = await _pool.BeginAsync(Post, endStream: false, keepsInterim: false, default);
            var sending = SendAsync(stream, body, random);

            await stream.WaitForHeadAsync();
            var echoed = await ReadToEndAsync(stream);
            await sending;

            Assert.Equal((200, "HTTP/1.1 200 |content-type: text/plain||"), (stream.Status, Show(stream.Head)));
            Assert.True(body.AsSpan().SequenceEqual(echoed), $"Seed {seed}: the body differs.");
            Assert.Equal($"x-length: {body.Length}|", Show(stream.Trailers));
        }))).WaitAsync(Limit);

        static async Task SendAsync(Http2ClientStream stream, ReadOnlyMemory<byte> body, Random random)
        {
            for (var rest = body; !rest.IsEmpty;)
            {
                var count = Math.Min(rest.Length, random.Next(300_000));
                await stream.WriteAsync(rest[..count], endStream: false);
                rest = rest[count..];
            }

            stream.WriteTrailers(Encoding.ASCII.GetBytes($"X-Length: {body.Length}\r\n"));
        }
    }

    [Fact]
    public async Task HttpClient_WithALargeHeadAndBody_IsServed()
    {
        var (token, body) = (new string('t', 40_000), new string('b', 700_000));
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false, ConnectCallback = (_, _) => new(Dial()) });
        using var request = new HttpRequestMessage(HttpMethod.Put, "http://app/a%40b")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Headers = { { "X-Token", token } },
            Content = new StringContent(body),
        };

        var sending = client.SendAsync(request);
        using var stream = await AcceptAsync();
        var received = await ReadToEndAsync(stream);
        stream.WriteHead(Ok, endStream: false);
        await stream.WriteAsync(received, endStream: true).AsTask().WaitAsync(Limit);

        using var response = await sending;
        Assert.Equal(body, await response.Content.ReadAsStringAsync());
        Assert.StartsWith($"PUT /a%40b HTTP/1.1|host: app|x-token: {token}|", Show(stream.Head), StringComparison.Ordinal);
    }

    [Fact]
    public async Task ClientStream_ResetOrDisposed_TellsTheOtherEnd()
    {
        using var reset = await _pool.BeginAsync(Post, endStream: false, keepsInterim: false, default);
        var disposed = _pool.TryBegin(Post, endStream: true)!;
        using var first = await AcceptAsync();
        using var second = await AcceptAsync();

        first.Reset(Http2ErrorCode.EnhanceYourCalm);
        disposed.Dispose();

        var e = await Assert.ThrowsAsync<HttpIOException>(async () => await reset.WaitForHeadAsync());
        Assert.Equal(11, ExceptionChain.Find<HttpProtocolException>(e)!.ErrorCode);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.Delay(Limit, second.Aborted));
    }

    [Fact]
    public async Task ClientStream_AfterAWriteThatAnEarlyResponseCutOff_ReturnsTheResponse()
    {
        using var stream = await _pool.BeginAsync(Post, endStream: false, keepsInterim: false, default);
        var writing = stream.WriteAsync(new byte[300_000], endStream: true).AsTask();
        using (var served = await AcceptAsync())
        {
            served.WriteHead("HTTP/1.1 202 \r\n\r\n"u8, endStream: true);
        }

        await Assert.ThrowsAsync<IOException>(() => writing);
        await stream.WaitForHeadAsync();

        Assert.Equal(202, stream.Status);
    }

    [Theory]
    [InlineData(40, true)]
    [InlineData(1, false)]
    public async Task ClientWindow_GrowsOnlyOverALongRoundTrip(int milliseconds, bool grows)
    {
        const int Half = Http2ClientConnection.StreamWindow / 2;
        var (client, server) = Connect();
        using var pool = PoolOf(() => client);
        var beginning = pool.BeginAsync(Post, endStream: true, keepsInterim: false, default).AsTask();
        _time.Advance(TimeSpan.FromMilliseconds(milliseconds));
        using var wire = await Http2Wire.AcceptAsync(new System.Net.Sockets.TcpClient(), server);
        using var stream = await beginning;
        await wire.SendAsync(Frame(Headers, EndHeaders, 1, 0x88));
        await stream.WaitForHeadAsync();

        var credits = new List<int>();
        var (half, buffer) = (Http2ServerConformanceTests.Times(32, _ => Frame(Data, 0, 1, new byte[16384])), new byte[Half]);
        for (var round = 0; round < 2; round++)
        {
            await wire.SendAsync(half);
            for (var left = Half; left > 0;)
            {
                left -= await stream.ReadAsync(buffer);
            }

            (int Stream, byte[] Payload) update;
            while ((update = await wire.ReadAsync(WindowUpdate)).Stream == 0)
            {
                // The connection's window.
            }

            credits.Add(BinaryPrimitives.ReadInt32BigEndian(update.Payload));
        }

        Assert.Equal([Half, grows ? 3 * Half : Half], credits);
    }

    public void Dispose() => _invoker.Dispose();

    private static async Task EchoAsync(Http2ServerStream stream)
    {
        using (stream)
        {
            stream.WriteHead(Ok, endStream: false);
            var buffer = new byte[50_000];
            while (await stream.ReadAsync(buffer) is > 0 and var count)
            {
                await stream.WriteAsync(buffer.AsMemory(0, count), endStream: false);
            }

            stream.WriteTrailers(stream.Trailers.Span);
        }
    }

    private Task<Http2ServerStream> AcceptAsync() => _accepted.Reader.ReadAsync().AsTask().WaitAsync(Limit);

    private Http2ConnectionPool PoolOf(Func<Stream> dial) =>
        new(Sidecar.LongTimeouts.ToPoolOptions(), lanes: 1, _ => new ValueTask<Stream>(dial()), _time) { IdleTimeout = Limit };

    private Stream Dial()
    {
        var (client, server) = Connect();
        _ = new Http2ServerConnection(server, Defaults with { MaxHeadBytes = 64 * 1024 }, _time, stream => _accept(stream)).RunAsync();
        return client;
    }
}
