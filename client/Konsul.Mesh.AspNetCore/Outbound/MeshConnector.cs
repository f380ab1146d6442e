using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Proxy.Core.Outbound;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// Opens the connections of the app's HTTP clients. One to the mesh leads into the engine, in memory. It is recognized by the host name,
/// or else by the address that DNS gives, which is how Kubernetes names work. Any other connection is an ordinary socket.
/// </summary>
/// <param name="join">Starts to join the mesh if the host has not yet, and completes with the first configuration.</param>
internal sealed class MeshConnector(Func<Task<InProcessDialer>> join, TimeProvider time)
{
    private const int MaxMeshedEndPoints = 4096;

    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Where the latest connection led to an engine that reads its requests.</summary>
    private readonly ConcurrentDictionary<(string Host, int Port), bool> _meshed = new();
    private volatile InProcessDialer? _dialer;

    /// <summary>Makes <see cref="ProtocolOf"/> know a host. It completes synchronously except on the first use of a service.</summary>
    /// <exception cref="HttpRequestException">The app has not joined the mesh.</exception>
    public async ValueTask LoadAsync(Uri target, CancellationToken cancellation)
    {
        if (!target.IsLoopback)
        {
            var dialer = _dialer ?? await WaitForDialerAsync(cancellation).ConfigureAwait(false);
            await dialer.LoadAsync(HostName.Of(target.IdnHost)).ConfigureAwait(false);
        }
    }

    /// <returns>Null unless the host is the name of a loaded service.</returns>
    public ServiceProtocol? ProtocolOf(Uri target) => target.IsLoopback ? null : _dialer?.ProtocolOf(HostName.Of(target.IdnHost));

    /// <summary>Whether the engine will read a request to a target that the app has called before.</summary>
    public bool ReadsRequestsTo(Uri target) => _meshed.ContainsKey((HostName.Of(target.IdnHost), target.Port));

    /// <summary>Makes a handler that has not sent a request yet use the mesh. It keeps all its other settings.</summary>
    public void Attach(SocketsHttpHandler handler)
    {
        if (handler.ConnectCallback?.Target is Attachment)
        {
            return;
        }

        handler.ConnectCallback = new Attachment(this, handler.ConnectCallback).ConnectAsync;
        if (handler.UseProxy)
        {
            var proxy = handler.Proxy ?? HttpClient.DefaultProxy;
            var credentials = proxy.Credentials ?? (handler.Proxy is null ? handler.DefaultProxyCredentials : null);
            handler.Proxy = new MeshBypass(proxy, target => ProtocolOf(target) is not null) { Credentials = credentials };
        }
    }

    /// <summary>False for TLS, and for a tunnel through a proxy.</summary>
    private static bool CarriesPlainHttp(SocketsHttpConnectionContext context)
    {
        var request = context.InitialRequestMessage;
        var isTunnel = request.Method == HttpMethod.Connect && request.Headers.Protocol is null;
        return !isTunnel && request.RequestUri is { Scheme: "http" or "ws" } target && target.Port == context.DnsEndPoint.Port;
    }

    private static async ValueTask<Stream> ConnectSocketAsync(IPAddress[] addresses, int port, CancellationToken cancellation)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(addresses, port, cancellation).ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Without a configuration any host may be a service, so dialing it directly could send a call in plaintext.</summary>
    private async Task<InProcessDialer> WaitForDialerAsync(CancellationToken cancellation)
    {
        try
        {
            return _dialer = await join().WaitAsync(JoinTimeout, time, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException e)
        {
            const string Message = "The app has not joined the mesh: no server has responded, and there is no cached configuration.";
            throw new HttpRequestException(HttpRequestError.ConnectionError, Message, e);
        }
    }

    private async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context, Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>>? own,
        CancellationToken cancellation)
    {
        var endPoint = context.DnsEndPoint;
        var host = HostName.Of(endPoint.Host);
        var isHttp = CarriesPlainHttp(context);
        var isLoopback = host == "localhost" || (IPAddress.TryParse(host, out var literal) && IPAddress.IsLoopback(literal));
        var dialer = isLoopback ? null : _dialer ?? await WaitForDialerAsync(cancellation).ConfigureAwait(false);
        if (dialer is not null && await dialer.ConnectAsync(host, endPoint.Port, isHttp).ConfigureAwait(false) is { } named)
        {
            return Remember(host, endPoint.Port, named);
        }

        // The app's own callback may not use DNS at all, as for a Unix socket.
        if (own is not null)
        {
            Forget(host, endPoint.Port);
            return await own(context, cancellation).ConfigureAwait(false);
        }

        var addresses = await Dns.GetHostAddressesAsync(endPoint.Host, cancellation).ConfigureAwait(false);
        foreach (var address in dialer is null ? [] : addresses)
        {
            if (await dialer!.ConnectAsync(new IPEndPoint(address, endPoint.Port), isHttp).ConfigureAwait(false) is { } addressed)
            {
                return Remember(host, endPoint.Port, addressed);
            }
        }

        Forget(host, endPoint.Port);
        return await ConnectSocketAsync(addresses, endPoint.Port, cancellation).ConfigureAwait(false);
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

    /// <summary>The connect callback of one handler.</summary>
    private sealed class Attachment(MeshConnector connector, Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>>? own)
    {
        public ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation) =>
            connector.ConnectAsync(context, own, cancellation);
    }
}
