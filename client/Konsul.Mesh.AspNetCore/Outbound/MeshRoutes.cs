using System.Net;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Outbound;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// Decides whether a call is for the mesh. It is recognized by its host name, or else by the address that DNS gives, which is how
/// Kubernetes names work. A call that egress rules forbid is for the mesh too, which refuses it.
/// </summary>
/// <param name="joined">Null until the app has joined.</param>
/// <param name="join">Starts to join the mesh if the host has not yet, and completes with the first configuration.</param>
internal sealed class MeshRoutes(Func<InProcessDialer?> joined, Func<Task<InProcessDialer>> join, TimeProvider time)
{
    public static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(10);

    private const int SocksPort = 1080;

    private readonly AddressCache _addresses = new(host => OwnLookups.ResolveAsync(host, CancellationToken.None), time);

    /// <summary>Null until the app has joined.</summary>
    public InProcessDialer? Dialer => joined();

    /// <summary>Without a configuration any host may be a service, so dialing it directly could send a call in plaintext.</summary>
    /// <exception cref="HttpRequestException">The app has not joined the mesh.</exception>
    public ValueTask<InProcessDialer> GetDialerAsync(CancellationToken cancellation) =>
        joined() is { } dialer ? new(dialer) : new(WaitForDialerAsync(cancellation));

    /// <summary>Makes <see cref="IsService"/> know a host. It completes synchronously except on the first use of a service.</summary>
    /// <exception cref="HttpRequestException">The app has not joined the mesh.</exception>
    public async ValueTask LoadAsync(Uri target, CancellationToken cancellation)
    {
        if (!target.IsLoopback)
        {
            var dialer = await GetDialerAsync(cancellation).ConfigureAwait(false);
            await dialer.LoadAsync(ServiceHosts.Of(target)).ConfigureAwait(false);
        }
    }

    /// <summary>Whether the host is the name of a loaded service.</summary>
    public bool IsService(Uri target) => !target.IsLoopback && joined()?.ProtocolOf(ServiceHosts.Of(target)) is not null;

    /// <param name="hop">What the client would connect to: the request's target, or its proxy.</param>
    /// <param name="usesDns">False if the app has a connect callback, which may not use DNS at all, as for a Unix socket.</param>
    /// <exception cref="HttpRequestException">The app has not joined the mesh.</exception>
    public async ValueTask<Route> FindAsync(Uri hop, bool usesDns, CancellationToken cancellation)
    {
        if (hop.IsLoopback)
        {
            return default;
        }

        var dialer = await GetDialerAsync(cancellation).ConfigureAwait(false);
        var host = ServiceHosts.Of(hop);

        // Only the address of a SOCKS proxy can lack a port.
        var port = hop.Port < 0 ? SocksPort : hop.Port;
        if (await dialer.ServesAsync(host, port, isHttp: hop.Scheme is "http" or "ws").ConfigureAwait(false))
        {
            return Route.Meshed;
        }

        if (!usesDns)
        {
            return default;
        }

        var addresses = await _addresses.GetAsync(hop.IdnHost, cancellation).ConfigureAwait(false);
        foreach (var address in addresses)
        {
            if (await dialer.ServesAsync(new IPEndPoint(address, port)).ConfigureAwait(false))
            {
                return Route.Meshed;
            }
        }

        // A name that did not resolve here may do so a moment later, and must then not pass the egress rules.
        return addresses is [var first, ..]
            ? new Route(IsMeshed: false, host, new IPEndPoint(first, port))
            : new Route(IsMeshed: dialer.DeniesPassthrough);
    }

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
}
