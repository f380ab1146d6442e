using System.Globalization;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Proxies;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Cli.Commands.Wait;

/// <summary>
/// Asks the servers whether calls can begin. A healthy instance is not enough, because its callers learn of it a moment later. So once
/// the services are healthy, the poll takes the servers' index, and waits for each proxy to have reached it. It remembers those that have,
/// since in a busy mesh they may never all be in sync at the same moment.
/// </summary>
/// <param name="services">With none, every connected proxy counts.</param>
/// <param name="instances">How many healthy instances each service needs.</param>
internal sealed class ReadinessPoll(HttpApi api, string[] services, int instances)
{
    private readonly HashSet<(ProxyName Name, DateTimeOffset ConnectedSince)> _synced = [];
    private readonly Dictionary<ProxyName, string> _serviceOfLagging = [];
    private ulong? _index;

    /// <summary>How many proxies the last poll looked at.</summary>
    public int SyncedProxies { get; private set; }

    /// <summary>Whether the named services had instances in the last poll that the token may not read.</summary>
    public bool HasHiddenInstances { get; private set; }

    /// <summary>The first thing that is not ready; null if there is none.</summary>
    public async Task<string?> FindObstacleAsync(CancellationToken cancellation)
    {
        // 1. The server or node agent is ready and has a leader; if not, this throws. The route refuses the namespace of --namespace.
        await api.GetAsync("/ready?ns=default", cancellation);

        // 2. Each service has enough healthy instances. They are read before the index, so that it covers them.
        List<ServiceHealth> healths = [];
        foreach (var service in services)
        {
            healths.Add(await ServiceHealth.ReadAsync(api, service, cancellation));
        }

        HasHiddenInstances = healths.Exists(health => health.IsFiltered);

        // The default namespace lists the proxies of all namespaces, and the services may be in any.
        var scope = services.Length > 0 ? "&ns=default" : "";
        var listed = await api.GetAsync($"{ProxyRoutes.List.Path}?consistent{scope}", cancellation);
        if (services.Length == 0 && listed.Header(ProxyRoutes.AllHiddenHeader) is not null)
        {
            throw new CliException(
                CliExit.PermissionDenied, "cannot wait for the proxies: that needs a token with service:read and node:read on them");
        }

        if (services.Length == 0 && listed.IsFiltered)
        {
            throw new CliException(
                CliExit.PermissionDenied, "cannot wait for all proxies: the token may not read some; name the services, or a namespace");
        }

        var streams = NewestStreams(listed.Read(MeshJson.Default.IReadOnlyListProxyConnection));
        foreach (var health in healths)
        {
            if (health.FindShortage(instances, streams.ContainsKey) is { } shortage)
            {
                _index = null;
                _synced.Clear();

                // A proxy that rejects its first configuration fails its check too, which says less.
                var rejecting = health.Proxies.Select(streams.GetValueOrDefault).FirstOrDefault(stream => RejectionOf(stream) is not null);
                return rejecting is null ? shortage : Explain(rejecting);
            }
        }

        // 3. Their proxies have caught up.
        _index ??= ulong.TryParse(listed.Header("X-Consul-Index"), CultureInfo.InvariantCulture, out var index) ? index : 1;
        var wanted = services.Length == 0 ? streams.Keys : healths.SelectMany(health => health.Proxies).Where(streams.ContainsKey);
        var proxies = wanted.Select(name => streams[name]).ToList();
        SyncedProxies = proxies.Count;
        _synced.UnionWith(proxies.Where(HasReachedIndex).Select(KeyOf));
        var lagging = proxies.FindAll(proxy => !_synced.Contains(KeyOf(proxy)));
        proxies.ForEach(proxy => _serviceOfLagging.Remove(NameOf(proxy)));
        lagging.ForEach(proxy => _serviceOfLagging[NameOf(proxy)] = proxy.Service);
        if (lagging.Count > 0)
        {
            return Explain(lagging[0]);
        }

        // 4. Their tokens let them see what they are to call.
        return proxies.Select(MissingAccessOf).OfType<string>().FirstOrDefault() ?? await FindLostProxyAsync(cancellation);
    }

    private static string? MissingAccessOf(ProxyConnection proxy)
    {
        if (proxy.UnreadableServices is not [var first, ..])
        {
            return null;
        }

        var service = first.Length > 0 ? first : "a service that it calls";
        return $"the ACL token of {NameOf(proxy)} may not read {service}; it needs service:read on that and its sidecars, and node:read";
    }

    /// <summary>A stream that broke may be listed beside its successor. One without a service still awaits its registration.</summary>
    private static Dictionary<ProxyName, ProxyConnection> NewestStreams(IEnumerable<ProxyConnection> streams) => streams
        .Where(stream => stream.Service.Length > 0)
        .GroupBy(NameOf)
        .ToDictionary(group => group.Key, group => group.MaxBy(stream => stream.ConnectedSince)!);

    private static ProxyName NameOf(ProxyConnection stream) => new(stream.Node, stream.ProxyId);

    private static (ProxyName, DateTimeOffset) KeyOf(ProxyConnection stream) => (NameOf(stream), stream.ConnectedSince);

    private static string? RejectionOf(ProxyConnection? proxy) =>
        proxy?.Resources.Select(type => type.LastNackError).FirstOrDefault(error => error.Length > 0);

    private static string Explain(ProxyConnection proxy) => RejectionOf(proxy) is { } reason
        ? $"{NameOf(proxy)} rejected its configuration: {reason}"
        : $"{NameOf(proxy)} has not accepted the latest configuration";

    /// <summary>
    /// A server drops the stream of a proxy that is frozen or cut off. That proxy may still serve with its old configuration, so it counts
    /// until it has caught up or left the catalog.
    /// </summary>
    private async Task<string?> FindLostProxyAsync(CancellationToken cancellation)
    {
        foreach (var (proxy, service) in _serviceOfLagging)
        {
            var qualified = $"{QualifiedName.NamespaceOf(service)}/{QualifiedName.NameOf(service)}";
            var health = await ServiceHealth.ReadAsync(api, qualified, cancellation);
            if (health.Proxies.Contains(proxy))
            {
                return $"{proxy} lost its connection before it accepted the latest configuration";
            }
        }

        return null;
    }

    private bool HasReachedIndex(ProxyConnection proxy) => proxy.SyncedIndex >= _index;
}
