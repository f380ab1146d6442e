using System.Net;
using System.Net.Security;
using System.Net.Sockets;

namespace Konsul.Mesh.Bench.Relay;

/// <summary>
/// Both ends of the connections through an SNI passthrough. A gateway reads only the ClientHello, so the load is a real one followed by
/// filler in the sizes of a mutual TLS 1.3 exchange. That leaves the cores to the gateway instead of to cryptography.
/// </summary>
internal sealed class PassthroughLoad : IDisposable
{
    private const int ServerFlight = 1800;
    private const int ClientFlight = 2600;
    private const int Response = 1000;

    /// <summary>A sidecar's write size during a bulk transfer.</summary>
    private const int Chunk = 64 * 1024;
    private static readonly byte[] Filler = new byte[Chunk];
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly IPAddress _address;
    private readonly byte[] _hello;

    private PassthroughLoad(IPAddress gateway, IPAddress backend, byte[] hello)
    {
        (_address, _hello) = (gateway, hello);
        _listener.Bind(new IPEndPoint(backend, 0));
        _listener.Listen();
        for (var i = 0; i < 2 * Clients; i++)
        {
            _ = OnThread(Serve);
        }
    }

    public static int Clients => 8;

    public int Port => ((IPEndPoint)_listener.LocalEndPoint!).Port;

    public static async Task<PassthroughLoad> StartAsync(IPAddress gateway, IPAddress backend, string serverName)
    {
        using var recorded = new HelloRecorder();
        await using var tls = new SslStream(recorded);
        try
        {
            await tls.AuthenticateAsClientAsync(serverName);
        }
        catch (IOException)
        {
            // The recorder ends the connection after the ClientHello.
        }

        return new PassthroughLoad(gateway, backend, recorded.ToArray());
    }

    /// <summary>Runs <paramref name="clients"/> loops that each open a connection, download so many bytes and close it.</summary>
    /// <returns>The number of connections, at least one per client.</returns>
    public async Task<long> RunAsync(int port, int clients, int bytes, TimeSpan duration, TimeProvider time)
    {
        var start = time.GetTimestamp();
        var counts = await Task.WhenAll(Enumerable.Range(0, clients).Select(_ => OnThread(() =>
        {
            var (count, buffer) = (0L, new byte[4 * Chunk]);
            do
            {
                Exchange(port, Math.Max(bytes, Response), buffer);
                count++;
            }
            while (time.GetElapsedTime(start) < duration);
            return count;
        })));
        return counts.Sum();
    }

    public void Dispose() => _listener.Dispose();

    private static Task<long> OnThread(Func<long> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static NetworkStream Open(Socket socket)
    {
        (socket.NoDelay, socket.ReceiveTimeout, socket.SendTimeout) = (true, 10_000, 10_000);
        return new NetworkStream(socket);
    }

    private void Exchange(int port, int bytes, byte[] buffer)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Connect(_address, port);
            using var stream = Open(socket);
            stream.Write(_hello);
            stream.ReadExactly(buffer, 0, ServerFlight);
            BitConverter.TryWriteBytes(buffer, bytes);
            stream.Write(buffer, 0, ClientFlight);
            while (bytes > 0)
            {
                bytes -= stream.ReadAtLeast(buffer, 1);
            }
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            throw new IOException($"connection through port {port} failed: {e.Message}", e);
        }
    }

    private long Serve()
    {
        var buffer = new byte[Chunk];
        while (true)
        {
            try
            {
                using var socket = _listener.Accept();
                using var stream = Open(socket);
                stream.ReadExactly(buffer, 0, _hello.Length);
                stream.Write(Filler, 0, ServerFlight);
                stream.ReadExactly(buffer, 0, ClientFlight);
                for (var left = BitConverter.ToInt32(buffer); left > 0; left -= Chunk)
                {
                    stream.Write(Filler, 0, Math.Min(left, Chunk));
                }

                // The client closes first, as a sidecar does.
                stream.ReadByte();
            }
            catch (Exception e) when (e is SocketException or IOException)
            {
                // The client reports it.
            }
            catch (ObjectDisposedException)
            {
                return 0;
            }
        }
    }

    private sealed class HelloRecorder : MemoryStream
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => new(0);
    }
}
