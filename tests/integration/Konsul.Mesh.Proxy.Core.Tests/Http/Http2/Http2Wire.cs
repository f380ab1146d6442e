using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Http.Http2;

/// <summary>A raw HTTP/2 client that sends arbitrary frames and may ignore the replies.</summary>
internal sealed class Http2Wire : IDisposable
{
    public const byte Data = 0;
    public const byte Headers = 1;
    public const byte Priority = 2;
    public const byte Reset = 3;
    public const byte Settings = 4;
    public const byte Ping = 6;
    public const byte GoAway = 7;
    public const byte WindowUpdate = 8;
    public const byte Continuation = 9;
    public const byte EndStream = 1;
    public const byte EndHeaders = 4;

    /// <summary>GET / of host a, as indexed fields and one literal (RFC 7541).</summary>
    public static readonly byte[] Get = [0x82, 0x86, 0x84, 0x01, 0x01, (byte)'a'];
    private static readonly TimeSpan Limit = Eventually.DefaultTimeout;
    private readonly TcpClient _client;
    private readonly Stream _stream;

    private Http2Wire(TcpClient client, Stream stream) => (_client, _stream) = (client, stream);

    /// <summary>As the local app.</summary>
    public static async Task<Http2Wire> PlainAsync(int port, params byte[] settings)
    {
        var client = new TcpClient("127.0.0.1", port);
        return await BeginAsync(client, client.GetStream(), settings);
    }

    /// <summary>As a peer with a good certificate, or as an ingress client, which is not asked for it.</summary>
    public static async Task<Http2Wire> PeerAsync(int port, CertFactory certs, params byte[] settings)
    {
        var client = new TcpClient("127.0.0.1", port);
        var tls = new SslStream(client.GetStream(), false, (_, _, _, _) => true);
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = "api",
            ApplicationProtocols = [SslApplicationProtocol.Http2],
            ClientCertificateContext = certs.Identity("web").Handshake,
        });
        return await BeginAsync(client, tls, settings);
    }

    /// <summary>The server end of a connection.</summary>
    public static async Task<Http2Wire> AcceptAsync(TcpClient client, Stream stream, params byte[] settings)
    {
        await stream.ReadExactlyAsync(new byte["PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".Length]);
        await stream.WriteAsync((byte[])[.. Frame(Settings, 0, 0, settings), .. Frame(Settings, 1, 0)]);
        return new Http2Wire(client, stream);
    }

    public static byte[] Frame(byte type, byte flags, int stream, params ReadOnlySpan<byte> payload)
    {
        var frame = new byte[9 + payload.Length];
        BinaryPrimitives.WriteInt32BigEndian(frame, payload.Length << 8);
        (frame[3], frame[4]) = (type, flags);
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(5), stream);
        payload.CopyTo(frame.AsSpan(9));
        return frame;
    }

    /// <summary>A field that is not to be kept in the table: a literal with a new name (RFC 7541 section 6.2.2), both below 127 bytes.</summary>
    public static byte[] Literal(string name, string value) =>
        [0, (byte)name.Length, .. Encoding.ASCII.GetBytes(name), (byte)value.Length, .. Encoding.ASCII.GetBytes(value)];

    /// <summary>Sends the output of <paramref name="frames"/> for up to the given number of rounds.</summary>
    /// <param name="mayStall">Whether the peer may stop reading instead of closing.</param>
    /// <returns>False if the peer closed the connection or stopped reading.</returns>
    public async Task<bool> FloodAsync(int rounds, Func<int, byte[]> frames, bool mayStall = true)
    {
        const int Batch = 50;
        try
        {
            for (var i = 0; i < rounds; i += Batch)
            {
                var all = Enumerable.Range(i, Batch).SelectMany(frames).ToArray();
                await _stream.WriteAsync(all).AsTask().WaitAsync(mayStall ? TimeSpan.FromSeconds(3) : Limit);
            }

            return true;
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            return false;
        }
    }

    public ValueTask SendAsync(byte[] frames) => _stream.WriteAsync(frames);

    /// <summary>Reads until the other side ends the connection.</summary>
    public async Task EndedAsync()
    {
        using var limit = new CancellationTokenSource(Limit);
        var buffer = new byte[64 * 1024];
        try
        {
            while (await _stream.ReadAsync(buffer, limit.Token) > 0)
            {
                // Discard the data.
            }
        }
        catch (IOException)
        {
            // Reset.
        }
    }

    /// <summary>The type, stream and payload of the next frame.</summary>
    public async Task<(byte Type, int Stream, byte[] Payload)> ReadAsync()
    {
        var head = new byte[9];
        await _stream.ReadExactlyAsync(head).AsTask().WaitAsync(Limit);
        var payload = new byte[BinaryPrimitives.ReadInt32BigEndian(head) >>> 8];
        await _stream.ReadExactlyAsync(payload).AsTask().WaitAsync(Limit);
        return (head[3], BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(5)), payload);
    }

    /// <summary>The stream and payload of the next frame of a type; those before it are skipped.</summary>
    public async Task<(int Stream, byte[] Payload)> ReadAsync(byte type)
    {
        while (true)
        {
            var frame = await ReadAsync();
            if (frame.Type == type)
            {
                return (frame.Stream, frame.Payload);
            }
        }
    }

    /// <summary>Reads until the stream has a response or ends. True for an error response, a reset or a closed connection.</summary>
    public async Task<bool> IsRefusedAsync(int stream)
    {
        const byte Status200 = 0x88;
        while (true)
        {
            var (type, of, payload) = await ReadAsync();
            if (type == GoAway || (type == Reset && of == stream))
            {
                return true;
            }

            if (type == Headers && of == stream)
            {
                return payload[0] != Status200;
            }
        }
    }

    public void Dispose()
    {
        _stream.Dispose();
        _client.Dispose();
    }

    private static async Task<Http2Wire> BeginAsync(TcpClient client, Stream stream, byte[] settings)
    {
        await stream.WriteAsync((byte[])[.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, .. Frame(Settings, 0, 0, settings)]);
        return new Http2Wire(client, stream);
    }
}
