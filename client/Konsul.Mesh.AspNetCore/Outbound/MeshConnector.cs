using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.Requests;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// Opens the connections of the app's HTTP clients. One to the mesh leads into the engine, in memory. It is recognized by the host name,
/// or else by the address that DNS gives, which is how Kubernetes names work. Any other connection is an ordinary socket.
/// </summary>
/// <param name="joined">Null until the app has joined.</param>
/// <param name="join">Starts to join the mesh if the host has not yet, and completes with the first configuration.</param>
internal sealed class MeshConnector(Func<InProcessDialer?> joined, Func<Task<InProcessDialer>> join, TimeProvider time)
{
    private const int MaxMeshedEndPoints = 4096;

    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Where the latest connection led to an engine that reads its requests.</summary>
    private readonly ConcurrentDictionary<(string Host, int Port), bool> _meshed = new();
    private readonly Lazy<TlsStandIn> _tls = new(() => new TlsStandIn(time));

    /// <summary>Makes <see cref="IsService"/> know a host. It completes synchronously except on the first use of a service.</summary>
    /// <exception cref="HttpRequestException">The app has not joined the mesh.</exception>
    public async ValueTask LoadAsync(Uri target, CancellationToken cancellation)
    {
        if (!target.IsLoopback)
        {
            var dialer = joined() ?? await WaitForDialerAsync(cancellation).ConfigureAwait(false);
            await dialer.LoadAsync(ServiceHosts.Of(target)).ConfigureAwait(false);
        }
    }

    /// <summary>Whether the host is the name of a loaded service.</summary>
    public bool IsService(Uri target) => !target.IsLoopback && joined()?.ProtocolOf(ServiceHosts.Of(target)) is not null;

    /// <summary>Whether the engine will read a request to a target that the app has called before.</summary>
    public bool ReadsRequestsTo(Uri target) => _meshed.ContainsKey((ServiceHosts.Of(target), target.Port));

    /// <param name="own">The app's own connect callback, if it has one.</param>
    /// <param name="unframed">Lists the connection if it leads into the engine and speaks HTTP/2.</param>
    public async ValueTask<(Stream Stream, bool IsMeshed)> ConnectAsync(
        SocketsHttpConnectionContext context, Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>>? own,
        UnframedSenders? unframed, CancellationToken cancellation)
    {
        var (host, port) = (HostName.Of(context.DnsEndPoint.Host), context.DnsEndPoint.Port);
        var isHttp = CarriesPlainHttp(context);
        var isLoopback = host == "localhost" || (IPAddress.TryParse(host, out var literal) && IPAddress.IsLoopback(literal));
        var dialer = isLoopback ? null : joined() ?? await WaitForDialerAsync(cancellation).ConfigureAwait(false);
        if (dialer is not null && await dialer.ConnectAsync(host, port, isHttp, unframed).ConfigureAwait(false) is { } named)
        {
            var stream = Remember(host, port, named);
            return (named.StandsInForTls ? await _tls.Value.WrapAsync(stream, cancellation).ConfigureAwait(false) : stream, true);
        }

        // The app's own callback may not use DNS at all, as for a Unix socket.
        if (own is not null)
        {
            Forget(host, port);
            return (await own(context, cancellation).ConfigureAwait(false), false);
        }

        var addresses = await OwnLookups.ResolveAsync(context.DnsEndPoint.Host, cancellation).ConfigureAwait(false);
        foreach (var address in dialer is null ? [] : addresses)
        {
            if (await dialer!.ConnectAsync(new IPEndPoint(address, port), isHttp, unframed).ConfigureAwait(false) is { } addressed)
            {
                return (Remember(host, port, addressed), true);
            }
        }

        Forget(host, port);
        var reporter = Array.TrueForAll(addresses, IPAddress.IsLoopback) ? null : dialer;
        return (await ConnectSocketAsync(host, addresses, port, reporter, cancellation).ConfigureAwait(false), false);
    }

    /// <summary>False for TLS, and for a tunnel through a proxy.</summary>
    private static bool CarriesPlainHttp(SocketsHttpConnectionContext context)
    {
        var request = context.InitialRequestMessage;
        var isTunnel = request.Method == HttpMethod.Connect && request.Headers.Protocol is null;
        return !isTunnel && request.RequestUri is { Scheme: "http" or "ws" } target && target.Port == context.DnsEndPoint.Port;
    }

    /// <param name="reporter">Null for a connection within the machine, which a sidecar would not see either.</param>
    private static async ValueTask<Stream> ConnectSocketAsync(
        string host, IPAddress[] addresses, int port, InProcessDialer? reporter, CancellationToken cancellation)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(addresses, port, cancellation).ConfigureAwait(false);
            return reporter?.Report(socket, host) ?? new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            reporter?.ReportFailure(new IPEndPoint(addresses[0], port), host);
            throw;
        }
    }

    /// <summary>Without a configuration any host may be a service, so dialing it directly could send a call in plaintext.</summary>
    private async Task<InProcessDialer> WaitForDialerAsync(CancellationToken cancellation)
    {
        try
        {
            return await join().WaitAsync(JoinTimeout, time, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException e)
        {
            const string Message = "The app has not joined the mesh: no server has responded, and there is no cached configuration.";
            throw new HttpRequestException(HttpRequestError.ConnectionError, Message, e);
        }
    }

    private Stream Remember(string host, int port, InProcessConnection connection)
    {
        if (_meshed.Count >= MaxMeshedEndPoints)
        {
            _meshed.Clear();
        }

        if (connection.ReadsRequests)
        {
            _meshed[(host, port)] = true;
        }
        else
        {
            Forget(host, port);
        }

        return connection.Stream;
    }

    private void Forget(string host, int port) => _meshed.TryRemove((host, port), out _);
}
