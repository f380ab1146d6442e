using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>One end of an HTTP/1.1 connection: writes the bytes that it is told to, and reads whole messages.</summary>
internal sealed class MessageStream(Stream stream) : IDisposable
{
    private readonly byte[] _buffer = new byte[16 * 1024];
    private string _unread = "";

    public static async Task<MessageStream> ConnectAsync(int port)
    {
        // Ends with a reset, else a long run has no ports left.
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, LingerState = new LingerOption(true, 0) };
        await socket.ConnectAsync(IPAddress.Loopback, port);
        return new MessageStream(new NetworkStream(socket, ownsSocket: true));
    }

    public async Task WriteAsync(string bytes)
    {
        try
        {
            await stream.WriteAsync(Encoding.Latin1.GetBytes(bytes));
        }
        catch (IOException)
        {
            // Refused before all of it was sent; a read tells.
        }
    }

    public async Task<Message?> RequestAsync(string request)
    {
        await WriteAsync(request);
        return await ReadAsync();
    }

    /// <param name="isHead">Whether it is the answer to a HEAD, or its body is left for later.</param>
    /// <returns>Null when the connection ended before all of it was there.</returns>
    public async Task<Message?> ReadAsync(bool isHead = false)
    {
        try
        {
            var message = new Message(await UntilAsync("\r\n\r\n"), "");
            if (isHead)
            {
                return message;
            }

            var body = new StringBuilder();
            var trailers = await ReadBodyAsync(message, data => body.Append(data));
            return message with { Body = string.Join(" | ", [body.ToString(), .. trailers]) };
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>Reports the body's data as it arrives, without its framing.</summary>
    /// <returns>The trailers.</returns>
    /// <exception cref="IOException">The connection ended.</exception>
    public async Task<List<string>> ReadBodyAsync(Message head, Action<string> received)
    {
        List<string> trailers = [];
        if (head.Status is (>= 100 and < 200) or 204 or 304)
        {
            return trailers;
        }

        if (head["transfer-encoding"] is null && head["content-length"] is null && head["connection"] == "close" && head.Status > 0)
        {
            received(_unread + await new StreamReader(stream, Encoding.Latin1).ReadToEndAsync().WaitAsync(Eventually.DefaultTimeout));
            return trailers;
        }

        if (head["transfer-encoding"] is null)
        {
            await CopyAsync(int.Parse(head["content-length"] ?? "0"), received);
            return trailers;
        }

        while (int.Parse(await UntilAsync("\r\n"), NumberStyles.AllowHexSpecifier) is not 0 and var size)
        {
            await CopyAsync(size, received);
            Assert.Equal("\r\n", await TakeAsync(2));
        }

        while (await UntilAsync("\r\n") is { Length: > 0 } trailer)
        {
            var colon = trailer.IndexOf(':');
            trailers.Add(trailer[..colon].ToLowerInvariant() + trailer[colon..]);
        }

        return trailers;
    }

    /// <returns>The text before the delimiter.</returns>
    /// <exception cref="IOException">The connection ended.</exception>
    public async ValueTask<string> UntilAsync(string end)
    {
        int at;
        while ((at = _unread.IndexOf(end, StringComparison.Ordinal)) < 0)
        {
            await ReceiveAsync();
        }

        return (await TakeAsync(at + end.Length))[..at];
    }

    public void EndSending() => ((NetworkStream)stream).Socket.Shutdown(SocketShutdown.Send);

    public void Dispose() => stream.Dispose();

    private async ValueTask CopyAsync(int count, Action<string> received)
    {
        while (count > 0)
        {
            var data = await TakeAsync(Math.Clamp(_unread.Length, 1, count));
            count -= data.Length;
            received(data);
        }
    }

    private async ValueTask<string> TakeAsync(int count)
    {
        while (_unread.Length < count)
        {
            await ReceiveAsync();
        }

        (var taken, _unread) = (_unread[..count], _unread[count..]);
        return taken;
    }

    private async ValueTask ReceiveAsync()
    {
        var count = await stream.ReadAsync(_buffer).AsTask().WaitAsync(Eventually.DefaultTimeout);
        _unread += count > 0 ? Encoding.Latin1.GetString(_buffer, 0, count) : throw new EndOfStreamException();
    }
}
