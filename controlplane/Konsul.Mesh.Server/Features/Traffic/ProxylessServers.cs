using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>The registered gRPC servers without a proxy. Their agents report only the calls that they make. Not thread-safe.</summary>
internal sealed class ProxylessServers
{
    private readonly Dictionary<(string Node, string Id), (string Service, long Since)> _servers = [];

    /// <param name="instance">What the catalog has under that key now.</param>
    public void Update((string Node, string Id) key, ServiceInstance? instance, long now)
    {
        if (instance is not { Port: > 0 } || !instance.IsProxyless() || instance.IsXdsAgent())
        {
            _servers.Remove(key);
            return;
        }

        var service = IdentityOf(instance);
        if (_servers.GetValueOrDefault(key).Service != service)
            _servers[key] = (service, now);
    }

    /// <summary>Extends the gap of each service until now. It outlasts the server, because the calls of that time stay unknown.</summary>
    public void AddGaps(GapSet gaps, long now)
    {
        foreach (var (service, since) in _servers.Values)
            gaps.Add(GapKind.Proxyless, service, since, now);
    }

    /// <summary>A pod has a proxy record for each Service that selects it, and intentions apply to the identity behind those.</summary>
    private static string IdentityOf(ServiceInstance instance) =>
        instance.Proxy is not { } proxy ? instance.Name
        : instance.Meta.TryGetValue(KubernetesCatalog.IdentityKey, out var identity) ? QualifiedName.Resolve("", identity)
        : proxy.DestinationServiceName;
}
