using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Settings.Tests.Egress;

/// <summary>
/// Three servers on one port, with or without TLS. Each responds to a request with its name and the Host, and to any other line with
/// its name and that line.
/// </summary>
internal sealed class OutsideHosts : IDisposable
{
    public const string Local = "127.0.0.1";
    public const string Site = "127.0.0.2";
    public const string Other = "127.0.0.3";

    private readonly List<TcpListener> _listeners = [];
    private readonly X509Certificate2 _certificate;

    public OutsideHosts(X509Certificate2 certificate)
    {
        _certificate = certificate;
        foreach (var (name, address) in new[] { ("local", Local), ("site", Site), ("other", Other) })
        {
            _listeners.Add(new TcpListener(IPAddress.Parse(address), Port));
            _listeners[^1].Start();
            _ = AcceptAsync(_listeners[^1], name);
        }
    }

    public int Port { get; } = FreePorts.Next();

    public bool SpeaksFirst { get; set; }

    public ConcurrentQueue<string> Accepted { get; } = new();

    public ConcurrentQueue<string> Headers { get; } = new();

    public static Task<IPEndPoint[]> ResolveAsync(string host, int port, CancellationToken cancellation) =>
        cancellation.IsCancellationRequested || host.StartsWith("missing.", StringComparison.Ordinal)
            ? Task.FromException<IPEndPoint[]>(new SocketException((int)SocketError.HostNotFound))
            : Task.FromResult<IPEndPoint[]>(
                [new(IPAddress.Parse(host.Split('.')[0] switch { "local" => Local, "other" => Other, _ => Site }), port)]);

    public void Dispose() => _listeners.ForEach(listener => listener.Dispose());

    private async Task AcceptAsync(TcpListener listener, string name)
    {
        while (true) _ = ServeAsync(await listener.AcceptSocketAsync(), name);
    }

    private async Task ServeAsync(Socket socket, string name)
    {
        Accepted.Enqueue(name);
        await using var plain = new NetworkStream(socket, ownsSocket: true);
        if (SpeaksFirst) await plain.WriteAsync(Encoding.ASCII.GetBytes($"{name}\n"));
        var first = new byte[1];
        await socket.ReceiveAsync(first, SocketFlags.Peek);
        await using Stream stream = first[0] == 22 ? new SslStream(plain) : plain;
        if (stream is SslStream tls) await tls.AuthenticateAsServerAsync(_certificate);
        using var reader = new StreamReader(stream);
        while (await reader.ReadLineAsync() is { } line)
        {
            var (isHttp, reply) = (line.EndsWith("HTTP/1.1", StringComparison.Ordinal), $"{name} {line}\n");
            while (isHttp && await reader.ReadLineAsync() is [_, ..] header)
            {
                Headers.Enqueue(header);
                if (header.Split(':') is ["Host", var host, ..]) reply = $"{name}{host}\n";
            }

            // The response to /hold never ends.
            var length = reply.Length + (line.Contains("/hold", StringComparison.Ordinal) ? 1 : 0);
            var head = isHttp ? $"HTTP/1.1 200 OK\r\nContent-Length: {length}\r\n\r\n" : "";
            await stream.WriteAsync(Encoding.ASCII.GetBytes(head + reply));
        }
    }
}
