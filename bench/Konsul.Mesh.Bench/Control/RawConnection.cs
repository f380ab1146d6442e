using System.Buffers.Text;
using System.Net.Sockets;
using System.Text;

namespace Konsul.Mesh.Bench.Control;

/// <summary>
/// A minimal HTTP/1.1 connection that reads whole responses and keeps their index. Do not mix its blocking and async methods: after one
/// async operation, the runtime keeps polling the socket.
/// </summary>
internal sealed class RawConnection : IDisposable
{
    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, ReceiveTimeout = 120_000 };
    private byte[] _buffer = new byte[2048];
    private bool _ends;

    private RawConnection()
    {
    }

    /// <summary>Whether the connection is reusable: the peer has neither announced a close nor closed it.</summary>
    public bool IsOpen => !_ends && !_socket.Poll(0, SelectMode.SelectRead);

    /// <summary>For polling many connections at once.</summary>
    public int Descriptor => (int)_socket.SafeHandle.DangerousGetHandle();

    /// <summary>X-Consul-Index of the last answer; 0 without one.</summary>
    public ulong Index { get; private set; }

    public static async Task<RawConnection> OpenAsync(Uri api, CancellationToken cancel)
    {
        var connection = new RawConnection();
        await connection._socket.ConnectAsync(api.Host, api.Port, cancel);
        return connection;
    }

    public static RawConnection Open(Uri api)
    {
        var connection = new RawConnection();
        connection._socket.Connect(api.Host, api.Port);
        return connection;
    }

    /// <summary>Sends a GET and waits for the response.</summary>
    /// <exception cref="BenchException">It is no 200.</exception>
    public async Task GetAsync(string target, CancellationToken cancel)
    {
        await SendAsync(target, cancel);
        await ReadAsync(cancel);
    }

    public async Task SendAsync(string target, CancellationToken cancel) =>
        await _socket.SendAsync(Question(target), cancel);

    public void Send(string target) => _socket.Send(Question(target));

    public void Send(byte[] request) => _socket.Send(request);

    public async Task ReadAsync(CancellationToken cancel)
    {
        var read = 0;
        var left = -1L;
        while (left < 0)
        {
            var got = await _socket.ReceiveAsync(Free(read), cancel);
            left = Left(ref read, got);
        }

        while (left > 0)
        {
            left -= Some(await _socket.ReceiveAsync(_buffer.AsMemory(0, (int)Math.Min(left, _buffer.Length)), cancel));
        }
    }

    /// <summary>Blocks until a whole answer is here.</summary>
    public void Read()
    {
        var read = 0;
        var left = -1L;
        while (left < 0)
        {
            left = Left(ref read, _socket.Receive(Free(read).Span));
        }

        while (left > 0)
        {
            left -= Some(_socket.Receive(_buffer.AsSpan(0, (int)Math.Min(left, _buffer.Length))));
        }
    }

    public void Dispose() => _socket.Dispose();

    public static byte[] Question(string target) => Encoding.ASCII.GetBytes($"GET {target} HTTP/1.1\r\nHost: konsul\r\n\r\n");

    private static int Some(int got) => got > 0 ? got : throw new BenchException("the server closed a connection");

    /// <summary>The remaining bytes of the response; negative until the head is complete.</summary>
    private long Left(ref int read, int got)
    {
        read += Some(got);
        var end = _buffer.AsSpan(0, read).IndexOf("\r\n\r\n"u8);
        return end < 0 ? -1 : Take(end) - (read - end - 4);
    }

    private Memory<byte> Free(int used)
    {
        if (used == _buffer.Length)
        {
            Array.Resize(ref _buffer, 2 * _buffer.Length);
        }

        return _buffer.AsMemory(used);
    }

    /// <summary>Takes the index from the head.</summary>
    /// <returns>Bytes of the body.</returns>
    private long Take(int end)
    {
        var head = _buffer.AsSpan(0, end);
        Ascii.ToLowerInPlace(head, out _); // proxies that speak HTTP/2 write names of fields so
        if (!head.StartsWith("http/1.1 200 "u8))
        {
            throw new BenchException($"expected a 200 response: {Encoding.ASCII.GetString(head[..Math.Min(head.Length, 200)])}");
        }

        _ends = head.IndexOf("\r\nconnection: close"u8) >= 0;
        Index = Number(head, "x-consul-index: "u8) ?? 0;
        return (long)(Number(head, "content-length: "u8) ?? throw new BenchException("a response has no Content-Length"));
    }

    private static ulong? Number(ReadOnlySpan<byte> head, ReadOnlySpan<byte> name)
    {
        var at = head.IndexOf(name);
        return at >= 0 && Utf8Parser.TryParse(head[(at + name.Length)..], out ulong number, out _) ? number : null;
    }
}
