using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;

namespace Konsul.Mesh.Net;

/// <summary>
/// Connects to a host name by racing its addresses (RFC 8305). The runtime tries them one by one, so a single record that drops
/// packets would use up the whole connect timeout. Names are resolved again for every connection.
/// </summary>
public static class HappyEyeballs
{
    /// <summary>The Connection Attempt Delay of RFC 8305 section 5.</summary>
    public static readonly TimeSpan AttemptDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>For <see cref="SocketsHttpHandler.ConnectCallback"/>.</summary>
    public static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation) =>
        new NetworkStream(
            await ConnectAsync(context.DnsEndPoint.Host, context.DnsEndPoint.Port, cancellation), ownsSocket: true);

    /// <summary>The same in random order, so that reconnecting can get away from a server that accepts but does not work.</summary>
    public static async ValueTask<Stream> ConnectShuffledAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        var endpoints = await ResolveAsync(context.DnsEndPoint.Host, context.DnsEndPoint.Port, cancellation);
        RandomNumberGenerator.Shuffle(endpoints.AsSpan());
        var socket = await RaceAsync(endpoints, (to, c) => OpenAsync(to, null, c), TimeProvider.System, cancellation);
        return new NetworkStream(socket, ownsSocket: true);
    }

    /// <exception cref="SocketException">The name does not resolve, or no address accepts.</exception>
    public static Task<Socket> ConnectAsync(string host, int port, CancellationToken cancellation) =>
        ConnectAsync(host, port, null, cancellation);

    /// <summary>Calls <paramref name="configure"/> on each socket before it connects.</summary>
    public static async Task<Socket> ConnectAsync(string host, int port, Action<Socket>? configure, CancellationToken cancellation)
    {
        var endpoints = await ResolveAsync(host, port, cancellation);
        return await RaceAsync(endpoints, (to, c) => OpenAsync(to, configure, c), TimeProvider.System, cancellation);
    }

    public static Task<Socket> ConnectAsync(IReadOnlyList<IPEndPoint> endpoints, CancellationToken cancellation) =>
        RaceAsync(endpoints, (to, c) => OpenAsync(to, null, c), TimeProvider.System, cancellation);

    /// <summary>At least one endpoint, with alternating address families (RFC 8305 section 4).</summary>
    /// <exception cref="SocketException">The name does not resolve.</exception>
    public static async Task<IPEndPoint[]> ResolveAsync(string host, int port, CancellationToken cancellation)
    {
        // getaddrinfo ignores cancellation once it runs, hence WaitAsync.
        var addresses = IPAddress.TryParse(host, out var literal)
            ? [literal]
            : await OwnLookups.ResolveAsync(host, cancellation).WaitAsync(cancellation);
        return [.. Alternate(addresses).Select(address => new IPEndPoint(address, port))];
    }

    /// <summary>Orders a name's addresses so that their families take turns.</summary>
    /// <exception cref="SocketException">There are none.</exception>
    public static IPAddress[] Alternate(IPAddress[] addresses)
    {
        var ordered = addresses.Distinct().GroupBy(a => a.AddressFamily).SelectMany(family => family.Index()).OrderBy(a => a.Index);
        return addresses.Length > 0 ? [.. ordered.Select(a => a.Item)] : throw new SocketException((int)SocketError.NoData);
    }

    /// <summary>The first connection that succeeds; later ones are closed. When all fail, the last failure is thrown.</summary>
    public static async Task<T> RaceAsync<T>(
        IReadOnlyList<IPEndPoint> endpoints,
        Func<IPEndPoint, CancellationToken, Task<T>> connect,
        TimeProvider time,
        CancellationToken cancellation)
        where T : IDisposable
    {
        using var race = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        List<Task<T>> pending = [];
        try
        {
            for (var next = 0; ;)
            {
                cancellation.ThrowIfCancellationRequested();
                if (next < endpoints.Count)
                    pending.Add(connect(endpoints[next++], race.Token));
                var delay = Task.Delay(next < endpoints.Count ? AttemptDelay : Timeout.InfiniteTimeSpan, time, race.Token);
                if (await Task.WhenAny([.. pending, delay]) is not Task<T> attempt)
                    continue;
                pending.Remove(attempt);
                if (attempt.IsCompletedSuccessfully || (pending.Count == 0 && next == endpoints.Count))
                    return await attempt;
            }
        }
        finally
        {
            race.Cancel();
            pending.ForEach(loser => _ = CloseAsync(loser));
        }
    }

    private static async Task CloseAsync<T>(Task<T> attempt)
        where T : IDisposable
    {
        await ((Task)attempt).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (attempt.IsCompletedSuccessfully)
            (await attempt).Dispose();
    }

    private static async Task<Socket> OpenAsync(IPEndPoint endpoint, Action<Socket>? configure, CancellationToken cancellation)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            TcpOptions.NoDelay(socket);
            configure?.Invoke(socket);
            await socket.ConnectAsync(endpoint, cancellation);
            return socket;
        }
        catch (Exception e)
        {
            socket.Dispose();
            if (e is NotSupportedException)
                throw new SocketException((int)SocketError.AddressFamilyNotSupported);
            throw;
        }
    }
}
