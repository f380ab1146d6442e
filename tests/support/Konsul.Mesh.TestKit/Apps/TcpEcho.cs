using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Konsul.Mesh.TestKit.Apps;

/// <summary>A TCP app that sends a greeting, echoes or counts the bytes, and sends a farewell after the client's half-close.</summary>
public sealed class TcpEcho : IDisposable, IAsyncDisposable
{
    private static readonly TimeSpan Limit = Eventually.DefaultTimeout;
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly string _greeting;
    private readonly string _farewell;
    private readonly bool _countAtEnd;

    private TcpEcho(string greeting, string farewell, bool countAtEnd)
    {
        _greeting = greeting;
        _farewell = farewell;
        _countAtEnd = countAtEnd;
        _listener.Start();
        _ = AcceptAsync();
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public static TcpEcho Start(string greeting = "", string farewell = "", bool countAtEnd = false) => new(greeting, farewell, countAtEnd);

    public static async Task<string> RoundTripAsync(TcpClient client, string text)
    {
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(text));
        return await ReadAsync(client, text.Length);
    }

    public static async Task<string> ReadAsync(TcpClient client, int length)
    {
        var buffer = new byte[length];
        await client.GetStream().ReadExactlyAsync(buffer).AsTask().WaitAsync(Limit);
        return Encoding.ASCII.GetString(buffer);
    }

    /// <summary>Ends sending and reads what still comes.</summary>
    public static async Task<string> EndAsync(TcpClient client)
    {
        var stream = client.GetStream();
        try
        {
            client.Client.Shutdown(SocketShutdown.Send);
        }
        catch (SocketException)
        {
            // The other side has reset the connection already.
        }

        return await ReadToEndAsync(stream);
    }

    /// <summary>Reads until the peer closes or resets the connection.</summary>
    public static Task<string> ReadToEndAsync(TcpClient client) => ReadToEndAsync(client.GetStream());

    private static async Task<string> ReadToEndAsync(Stream stream)
    {
        using var all = new MemoryStream();
        try
        {
            await stream.CopyToAsync(all).WaitAsync(Limit);
        }
        catch (IOException)
        {
            // A reset is an end too.
        }

        return Encoding.ASCII.GetString(all.ToArray());
    }

    public void Dispose() => _listener.Dispose();

    public ValueTask DisposeAsync()
    {
        Dispose();
        return default;
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                _ = ServeAsync(await _listener.AcceptTcpClientAsync());
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // Stopped.
        }
    }

    private async Task ServeAsync(TcpClient client)
    {
        using (client)
        {
            try
            {
                var stream = client.GetStream();
                await stream.WriteAsync(Encoding.ASCII.GetBytes(_greeting));
                var buffer = new byte[64 * 1024];
                var total = 0L;
                int count;
                while ((count = await stream.ReadAsync(buffer)) > 0)
                {
                    total += count;
                    if (!_countAtEnd)
                    {
                        await stream.WriteAsync(buffer.AsMemory(0, count));
                    }
                }

                await stream.WriteAsync(Encoding.ASCII.GetBytes(_countAtEnd ? $"got {total}{_farewell}" : _farewell));
            }
            catch (IOException)
            {
                // The client was cut off.
            }
        }
    }
}
