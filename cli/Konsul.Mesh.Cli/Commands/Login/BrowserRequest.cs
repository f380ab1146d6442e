using System.Collections.Specialized;
using System.Net.Sockets;
using System.Text;
using System.Web;

namespace Konsul.Mesh.Cli.Commands.Login;

/// <summary>A browser's GET request, which waits for its page. It owns the connection.</summary>
internal sealed class BrowserRequest(TcpClient client, string target) : IDisposable
{
    /// <summary>A browser sends the cookies of everything that has run on localhost, whatever its port.</summary>
    private const int MaxHeadBytes = 256 * 1024;

    public string Path { get; } = target.Split('?')[0];

    public NameValueCollection Query { get; } = HttpUtility.ParseQueryString(target.Split('?', 2).ElementAtOrDefault(1) ?? "");

    /// <returns>Null for anything but a GET request. The connection is then closed.</returns>
    public static async Task<BrowserRequest?> ReadAsync(TcpClient client, CancellationToken cancellation)
    {
        if ((await RequestLineAsync(client, cancellation)).Split(' ') is ["GET", var target, _])
            return new BrowserRequest(client, target);
        client.Dispose();
        return null;
    }

    /// <summary>The page is plain text, so that what the provider or the server wrote stays text.</summary>
    public async Task RespondAsync(int status, string text)
    {
        var body = Encoding.UTF8.GetBytes(text + "\n");
        string[] head =
        [
            $"HTTP/1.1 {status} ",
            "Content-Type: text/plain; charset=utf-8",
            "X-Content-Type-Options: nosniff",
            "Cache-Control: no-store",
            "Connection: close",
            $"Content-Length: {body.Length}",
        ];
        try
        {
            byte[] response = [.. Encoding.ASCII.GetBytes(string.Join("\r\n", head) + "\r\n\r\n"), .. body];
            await client.GetStream().WriteAsync(response);
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            // The tab was closed. The terminal shows the result too.
        }
    }

    public void Dispose() => client.Dispose();

    /// <summary>Reads the whole head, because closing a connection with unread data would reset it under the response.</summary>
    /// <returns>Empty if no whole head arrives.</returns>
    private static async Task<string> RequestLineAsync(TcpClient client, CancellationToken cancellation)
    {
        var head = new byte[MaxHeadBytes];
        var length = 0;
        try
        {
            while (head.AsSpan(0, length).IndexOf("\r\n\r\n"u8) < 0)
            {
                var read = length == head.Length ? 0 : await client.GetStream().ReadAsync(head.AsMemory(length), cancellation);
                if (read == 0)
                    return "";
                length += read;
            }
        }
        catch (Exception e) when (e is IOException or InvalidOperationException or OperationCanceledException)
        {
            return "";
        }

        return Encoding.ASCII.GetString(head, 0, head.AsSpan().IndexOf("\r\n"u8));
    }
}
