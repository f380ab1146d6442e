using System.Collections.Concurrent;
using System.Net;
using Konsul.Mesh.AspNetCore.Runtime;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Outbound;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>Opens the connections of every <see cref="MeshPool"/>. They lead into the engine, in memory.</summary>
internal sealed class MeshConnector(MeshRoutes routes, TimeProvider time)
{
    private const int MaxMeshedEndPoints = 4096;

    private static readonly HttpRequestOptionsKey<Exception?> LookupFailure = new("Konsul.Mesh.LookupFailure");

    /// <summary>Where the latest connection led to an engine that reads its requests.</summary>
    private readonly ConcurrentDictionary<(string Host, int Port), bool> _meshed = new();
    private readonly Lazy<TlsStandIn> _tls = new(() => new TlsStandIn(time));

    /// <summary>Whether the engine will read a request to a target that the app has called before.</summary>
    public bool ReadsRequestsTo(Uri target) => _meshed.ContainsKey((ServiceHosts.Of(target), target.Port));

    /// <summary>Tells the request's connection that its host has just failed to resolve.</summary>
    /// <param name="lookupFailure">Null forgets that of an earlier attempt.</param>
    public static void PassOn(Exception? lookupFailure, HttpRequestMessage request)
    {
        if (lookupFailure is not null || request.Options.TryGetValue(LookupFailure, out _))
        {
            request.Options.Set(LookupFailure, lookupFailure);
        }
    }

    /// <exception cref="OutsideHostException">The host is not in the mesh.</exception>
    public async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        if (context.InitialRequestMessage.Options.TryGetValue(LookupFailure, out var failure) && failure is not null)
        {
            throw failure;
        }

        var (host, port) = (HostName.Of(context.DnsEndPoint.Host), context.DnsEndPoint.Port);
        var isHttp = CarriesPlainHttp(context);
        var dialer = await routes.GetDialerAsync(cancellation).ConfigureAwait(false);
        var isLoopback = host == "localhost" || (IPAddress.TryParse(host, out var literal) && IPAddress.IsLoopback(literal));
        if (!isLoopback && await dialer.ConnectAsync(host, port, isHttp).ConfigureAwait(false) is { } named)
        {
            var stream = Remember(host, port, named);
            return named.StandsInForTls ? await _tls.Value.WrapAsync(stream, cancellation).ConfigureAwait(false) : stream;
        }

        var addresses = await OwnLookups.ResolveAsync(context.DnsEndPoint.Host, cancellation).ConfigureAwait(false);
        foreach (var address in addresses)
        {
            if (await dialer.ConnectAsync(new IPEndPoint(address, port), isHttp).ConfigureAwait(false) is { } addressed)
            {
                return Remember(host, port, addressed);
            }
        }

        Forget(host, port);
        throw new OutsideHostException();
    }

    /// <summary>False for TLS, and for a tunnel through a proxy.</summary>
    private static bool CarriesPlainHttp(SocketsHttpConnectionContext context)
    {
        var request = context.InitialRequestMessage;
        var isTunnel = request.Method == HttpMethod.Connect && request.Headers.Protocol is null;
        return !isTunnel && request.RequestUri is { Scheme: "http" or "ws" } target && target.Port == context.DnsEndPoint.Port;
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
