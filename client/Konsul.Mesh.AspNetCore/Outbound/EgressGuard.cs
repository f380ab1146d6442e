using System.Net;
using Konsul.Mesh.Model.Chains;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// Takes the place of <see cref="MeshRouter"/> for a client that controls its own connections, and so stays out of the mesh. It refuses the
/// calls that are meant for the mesh, which would travel in plaintext, and applies the egress rules to the others.
/// </summary>
internal sealed class EgressGuard : RoutingHandler
{
    private readonly HttpMessageHandler _own;
    private readonly MeshRoutes _routes;
    private readonly Func<string, string> _explainRefusal;

    /// <summary>Null if only DNS can tell where a call leads.</summary>
    private readonly ObservedConnections? _connections;

    /// <param name="explainRefusal">Gets a host that belongs to the mesh.</param>
    public EgressGuard(HttpMessageHandler own, MeshRoutes routes, Func<string, string> explainRefusal)
    {
        _own = own;
        _routes = routes;
        _explainRefusal = explainRefusal;
        _connections = ObservedConnections.TryInstall(own, AdmitConnectionAsync);
    }

    protected override async Task<HttpResponseMessage> RouteAsync(HttpRequestMessage request, bool isAsync, CancellationToken cancellation)
    {
        if (request.RequestUri is not { IsAbsoluteUri: true } target || !IsHttp(target))
        {
            return await SendOutsideAsync(request, isAsync, cancellation).ConfigureAwait(false);
        }

        var hop = HttpProxies.FirstHopTo(target, _own);
        var route = await Await(AdmitCallAsync(target, hop, cancellation), isAsync).ConfigureAwait(false);
        try
        {
            var response = await SendOutsideAsync(request, isAsync, cancellation).ConfigureAwait(false);
            OutsideReports.Report(_routes.Dialer, ObservedRouteTo(hop) ?? route, request, response);
            return response;
        }
        catch (Exception e)
        {
            OutsideReports.ReportFailure(_routes.Dialer, ObservedRouteTo(hop) ?? route, e);
            throw;
        }
    }

    private static HttpRequestException Refusal(string reason) => new(HttpRequestError.ConnectionError, reason);

    private static HttpRequestException Denial(string host) =>
        Refusal($"The mesh denies calls to {host}, which is neither a service nor a Destination.");

    private Route? ObservedRouteTo(Uri hop)
    {
        var host = ServiceHosts.Of(hop);
        return _connections?.PeerOf(host, ServiceHosts.PortOf(hop)) is { } peer ? new Route(IsMeshed: false, host, peer) : null;
    }

    /// <summary>
    /// An observed connection is judged when it opens. The call needs an address only where that is too late: without observation, or under
    /// a rule that also covers open connections and should keep the client from even dialing.
    /// </summary>
    private async ValueTask<Route> AdmitCallAsync(Uri target, Uri hop, CancellationToken cancellation)
    {
        await _routes.LoadAsync(target, cancellation).ConfigureAwait(false);
        if (_routes.IsService(target) || await _routes.HasHostAsync(hop, cancellation).ConfigureAwait(false))
        {
            throw Refusal(_explainRefusal(target.IdnHost));
        }

        var isConfined = _routes.Dialer is { DeniesPassthrough: true };
        if (hop.IsLoopback || (_connections is not null && !isConfined))
        {
            return default;
        }

        var host = ServiceHosts.Of(hop);
        var peer = ObservedRouteTo(hop)?.Address
            ?? await TryResolveAsync(hop.IdnHost, ServiceHosts.PortOf(hop), cancellation).ConfigureAwait(false);
        if (peer is not null || _connections is null)
        {
            await RequireOutsideAsync(host, peer, cancellation).ConfigureAwait(false);
        }

        return peer is null ? default : new Route(IsMeshed: false, host, peer);
    }

    private async ValueTask<IPEndPoint?> AdmitConnectionAsync(DnsEndPoint asked, IPEndPoint? peer, CancellationToken cancellation)
    {
        peer ??= await TryResolveAsync(asked.Host, asked.Port, cancellation).ConfigureAwait(false);
        await RequireOutsideAsync(HostName.Of(asked.Host), peer, cancellation).ConfigureAwait(false);
        return peer;
    }

    private async ValueTask<IPEndPoint?> TryResolveAsync(string host, int port, CancellationToken cancellation)
    {
        var (addresses, _) = await _routes.ResolveAsync(host, Timeout.InfiniteTimeSpan, cancellation).ConfigureAwait(false);
        return addresses is [var first, ..] ? new IPEndPoint(first, port) : null;
    }

    /// <param name="peer">Null if it is unknown.</param>
    private async ValueTask RequireOutsideAsync(string host, IPEndPoint? peer, CancellationToken cancellation)
    {
        if (peer is not null && IPAddress.IsLoopback(peer.Address))
        {
            return;
        }

        var dialer = await _routes.GetDialerAsync(cancellation).ConfigureAwait(false);
        if (peer is not null && await dialer.HasAddressAsync(peer).ConfigureAwait(false))
        {
            throw Refusal(_explainRefusal(host));
        }

        if (dialer.DeniesPassthrough)
        {
            dialer.ReportDenial(peer, host);
            throw Denial(host);
        }
    }
}
