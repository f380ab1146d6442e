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

    private static readonly TimeSpan InstancePollInterval = TimeSpan.FromMilliseconds(100);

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

    /// <summary>Whether the host is the name of a service or a Destination.</summary>
    /// <param name="hop">What the client would connect to: the request's target, or its proxy.</param>
    /// <exception cref="HttpRequestException">The app has not joined the mesh.</exception>
    public async ValueTask<bool> HasHostAsync(Uri hop, CancellationToken cancellation)
    {
        if (hop.IsLoopback)
        {
            return false;
        }

        var dialer = await GetDialerAsync(cancellation).ConfigureAwait(false);
        var isHttp = hop.Scheme is "http" or "ws";
        return await dialer.ServesAsync(ServiceHosts.Of(hop), ServiceHosts.PortOf(hop), isHttp).ConfigureAwait(false);
    }

    /// <inheritdoc cref="HasHostAsync" path="/param|/exception"/>
    /// <param name="connectTimeout">That of the client's handler, which also covers its wait for DNS.</param>
    public async ValueTask<Route> FindAsync(Uri hop, TimeSpan connectTimeout, CancellationToken cancellation)
    {
        if (hop.IsLoopback)
        {
            return default;
        }

        if (await HasHostAsync(hop, cancellation).ConfigureAwait(false))
        {
            return Route.Meshed;
        }

        var dialer = await GetDialerAsync(cancellation).ConfigureAwait(false);
        var port = ServiceHosts.PortOf(hop);
        var (addresses, failure) = await ResolveAsync(hop.IdnHost, connectTimeout, cancellation).ConfigureAwait(false);
        foreach (var address in addresses)
        {
            if (await dialer.ServesAsync(new IPEndPoint(address, port)).ConfigureAwait(false))
            {
                return Route.Meshed;
            }
        }

        // A name that did not resolve here may do so a moment later, and must then not pass the egress rules.
        return addresses is [var first, ..]
            ? new Route(IsMeshed: false, ServiceHosts.Of(hop), new IPEndPoint(first, port))
            : new Route(IsMeshed: dialer.DeniesPassthrough) { LookupFailure = failure };
    }

    /// <inheritdoc cref="AddressCache.GetAsync"/>
    public ValueTask<Resolution> ResolveAsync(string host, TimeSpan timeout, CancellationToken cancellation) =>
        _addresses.GetAsync(host, timeout, cancellation);

    /// <summary>Waits without a limit until the app has joined and the target, if it is a service, has an instance.</summary>
    public async ValueTask WaitForInstanceAsync(Uri target, CancellationToken cancellation)
    {
        if (target.IsLoopback)
        {
            return;
        }

        var dialer = joined() ?? await join().WaitAsync(cancellation).ConfigureAwait(false);
        IPAddress[] addresses = [];
        if (!await HasHostAsync(target, cancellation).ConfigureAwait(false))
        {
            (addresses, _) = await ResolveAsync(target.IdnHost, Timeout.InfiniteTimeSpan, cancellation).ConfigureAwait(false);
        }

        var endPoint = addresses is [var first, ..] ? new IPEndPoint(first, target.Port) : null;
        while (await (joined() ?? dialer).LacksInstanceAsync(ServiceHosts.Of(target), endPoint).ConfigureAwait(false))
        {
            await Task.Delay(InstancePollInterval, time, cancellation).ConfigureAwait(false);
        }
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
