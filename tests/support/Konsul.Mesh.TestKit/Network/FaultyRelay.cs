using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;

namespace Konsul.Mesh.TestKit.Network;

/// <summary>A TCP relay on loopback that can delay responses, or freeze: connections are then accepted, and no byte moves.</summary>
public sealed class FaultyRelay : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private volatile TaskCompletionSource? _frozen;
    private volatile TaskCompletionSource? _responsesFrozen;
    private int _connections;
    private int _held;
    private int _lastSilenced;

    public FaultyRelay(int target)
    {
        Target = target;
        _listener.Start();
        Port = ((IPEndPoint)_listener.LocalEndpoint).Port;
        _ = AcceptAsync();
    }

    public int Port { get; }

    public string Address => $"127.0.0.1:{Port}";

    /// <summary>The port that new connections lead to.</summary>
    public int Target { get; set; }

    public IPAddress TargetAddress { get; init; } = IPAddress.Loopback;

    /// <summary>The latency added to everything that the target sends.</summary>
    public TimeSpan ResponseDelay { get; set; }

    /// <summary>So many of the first connections are reset as soon as their client has sent something.</summary>
    public int ResetsFirst { get; init; }

    /// <summary>The connections accepted so far.</summary>
    public int Connections => Volatile.Read(ref _connections);

    /// <summary>The writes that had to wait because it was frozen.</summary>
    public int Held => Volatile.Read(ref _held);

    public void Freeze()
    {
        _frozen ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _responsesFrozen ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <summary>Drops all further bytes of the open connections, as a NAT that has forgotten them. New ones work.</summary>
    public void SilenceOpenConnections() => Volatile.Write(ref _lastSilenced, Connections);

    /// <summary>Thaws only what the target sends, as after a partition, when the client's TCP has not retransmitted yet.</summary>
    public void ThawResponses() => Interlocked.Exchange(ref _responsesFrozen, null)?.SetResult();

    public void Thaw()
    {
        ThawResponses();
        Interlocked.Exchange(ref _frozen, null)?.SetResult();
    }

    public void Dispose()
    {
        _listener.Dispose();
        Thaw();
    }

    private static async Task ReadAsync(Stream from, ChannelWriter<(byte[] Bytes, Task Due)> queue, Func<TimeSpan> delay)
    {
        try
        {
            var buffer = new byte[16 * 1024];
            while (await from.ReadAsync(buffer) is > 0 and var count)
                await queue.WriteAsync((buffer[..count], Task.Delay(delay(), TimeProvider.System)));
        }
        finally
        {
            queue.Complete();
        }
    }

    private async Task AcceptAsync()
    {
        while (true)
            _ = RelayAsync(await _listener.AcceptTcpClientAsync());
    }

    private async Task RelayAsync(TcpClient accepted)
    {
        var number = Interlocked.Increment(ref _connections);
        using TcpClient client = accepted, server = new();
        if (number <= ResetsFirst)
        {
            await client.Client.ReceiveAsync(new byte[1]);
            client.Client.Close(timeout: 0);
            return;
        }

        client.NoDelay = server.NoDelay = true;
        await server.ConnectAsync(TargetAddress, Target);
        var (downstream, upstream) = (client.GetStream(), server.GetStream());
        var requests = CopyAsync(number, downstream, upstream, isResponse: false);
        await Task.WhenAny(requests, CopyAsync(number, upstream, downstream, isResponse: true));
        if (IsSilenced(number))
            await requests;
    }

    private bool IsSilenced(int connection) => connection <= Volatile.Read(ref _lastSilenced);

    private async Task CopyAsync(int connection, Stream from, Stream to, bool isResponse)
    {
        var queue = Channel.CreateBounded<(byte[] Bytes, Task Due)>(256);
        _ = ReadAsync(from, queue.Writer, () => isResponse ? ResponseDelay : TimeSpan.Zero);
        await foreach (var (bytes, due) in queue.Reader.ReadAllAsync())
        {
            await due;
            if ((isResponse ? _responsesFrozen : _frozen) is { } frozen)
            {
                Interlocked.Increment(ref _held);
                await frozen.Task;
            }

            if (!IsSilenced(connection))
                await to.WriteAsync(bytes);
        }

        await (_frozen?.Task ?? Task.CompletedTask);
    }
}
