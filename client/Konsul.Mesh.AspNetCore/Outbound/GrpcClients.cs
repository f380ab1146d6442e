using System.Collections.Concurrent;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// Decides which gRPC channels may manage their own connections, which they need to balance over servers outside the mesh. Such a channel
/// opens a socket to its address before any call, which fails for a service of the mesh. A channel decides once, when it is created.
/// </summary>
internal sealed class GrpcClients(MeshHandlers handlers)
{
    public const string DnsScheme = "dns";

    /// <summary>The property with which Microsoft's service discovery makes the same request of a channel.</summary>
    private const string LoadBalancingDisabled = "__GrpcLoadBalancingDisabled";

    private static readonly Lock Marking = new();

    private readonly ConcurrentDictionary<string, Uri> _addresses = new(StringComparer.Ordinal);

    /// <summary>Makes any channel over this chain leave its connections to the handlers.</summary>
    public static void DisableOwnConnections(HttpMessageHandler chain)
    {
        if (HandlerChain.LastOf(chain) is SocketsHttpHandler sockets)
        {
            // Clients may share a handler.
            lock (Marking)
            {
                sockets.Properties.TryAdd(LoadBalancingDisabled, true);
            }
        }
    }

    public static bool HasOwnConnections(HttpMessageHandler chain) =>
        HandlerChain.LastOf(chain) is SocketsHttpHandler sockets && !sockets.Properties.ContainsKey(LoadBalancingDisabled);

    public void Add(string client, Uri address) => _addresses[client] = address;

    /// <summary>The service that <c>dns:///NAME</c> names, as an HTTP address; otherwise null. It may wait to join.</summary>
    public Uri? FindDnsService(Uri address)
    {
        if (address is not { IsAbsoluteUri: true, Scheme: DnsScheme }
            || !Uri.TryCreate($"http:/{address.AbsolutePath}", UriKind.Absolute, out var service)
            || !ServiceHosts.MayNameService(ServiceHosts.Of(service)))
        {
            return null;
        }

        var isMeshed = TryFind(service) is { IsMeshed: true };
        return isMeshed && handlers.Routes.IsService(service) ? service : null;
    }

    /// <summary>Whether it is a gRPC client for a server outside the mesh. For a host with dots, it waits for the mesh.</summary>
    public bool CallsOutside(string client)
    {
        if (!_addresses.TryGetValue(client, out var address) || !address.IsAbsoluteUri)
        {
            return false;
        }

        // A resolver such as dns:/// gives addresses, by which each call is routed.
        var hasResolver = !address.Scheme.StartsWith(Uri.UriSchemeHttp, StringComparison.Ordinal);
        if (hasResolver || address.IsLoopback)
        {
            return FindDnsService(address) is null;
        }

        var (routes, host) = (handlers.Routes, ServiceHosts.Of(address));
        var mayNameService = ServiceHosts.MayNameService(host);
        if ((mayNameService && routes.Dialer is null) || TryFind(address) is not { IsMeshed: false } route)
        {
            return false;
        }

        // The channel lives as long as the app, so its host must not be one that joins the mesh later.
        var isPod = routes.Dialer is { IsPod: true };
        var isClusterName = mayNameService || host.Contains(".svc", StringComparison.Ordinal);
        return route.Address is null ? !isPod && !mayNameService : !(isPod && isClusterName);
    }

    private Route? TryFind(Uri address)
    {
        try
        {
            using var limit = new CancellationTokenSource(MeshRoutes.JoinTimeout);
            return handlers.Routes.FindAsync(address, Timeout.InfiniteTimeSpan, limit.Token).AsTask().GetAwaiter().GetResult();
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            return null;
        }
    }
}
