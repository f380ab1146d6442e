using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>One end of an HTTP/1.1 connection: writes the bytes that it is told to, and reads whole messages.</summary>
internal sealed class MessageStream(NetworkStream stream) : IDisposable
{
    private readonly byte[] _buffer = new byte[4096];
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

    public async Task<Message?> AskAsync(string request)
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
            return isHead || message.Status is 100 or 204 or 304 ? message
                : message with { Body = message["transfer-encoding"] is null ? await TakeAsync(int.Parse(message["content-length"] ?? "0")) : await ChunksAsync() };
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <returns>What came before it.</returns>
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

    public void EndSending() => stream.Socket.Shutdown(SocketShutdown.Send);

    public void Dispose() => stream.Dispose();

    /// <summary>Data and trailers. Where a chunk ends is a matter of time.</summary>
    private async ValueTask<string> ChunksAsync()
    {
        var body = new StringBuilder();
        while (int.Parse(await UntilAsync("\r\n"), NumberStyles.AllowHexSpecifier) is > 0 and var size)
        {
            body.Append(await TakeAsync(size));
            Assert.Equal("\r\n", await TakeAsync(2));
        }

        while (await UntilAsync("\r\n") is { Length: > 0 } trailer)
        {
            body.Append(" | ").Append(trailer);
        }

        return body.ToString();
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
