using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Wire.Mapping;

/// <summary>Decides which parts of an ingress port a gateway may serve.</summary>
internal static class EdgePorts
{
    /// <summary>What a gateway without <see cref="Model.Versioning.ProxyFeatures.Edge"/> can serve without admitting too much.</summary>
    /// <returns>The same object if that is all of it, and null if it is nothing.</returns>
    public static IngressPort? ForOlderProxies(IngressPort port)
    {
        // Without its listener, a host would fall to a wider one on the same port.
        if (port.Tls is { ClientCaFile: not "" } || port.Listeners.Any(listener => listener.ClientCaFile.Length > 0 || !listener.IsHttp()))
            return null;

        return WithoutHosts(port, policy => policy.RestrictsAccess());
    }

    /// <summary>The same for a gateway that lacks only <see cref="Model.Versioning.ProxyFeatures.BasicAuth"/>.</summary>
    public static IngressPort? WithoutBasicAuth(IngressPort port) => WithoutHosts(port, policy => policy.BasicAuth is not null);

    /// <summary>What is left under external authorization, which can check only requests.</summary>
    public static IngressPort? OnlyRequests(IngressPort port) => port.Protocol == ServiceProtocol.Tcp
        ? null
        : port with { Listeners = port.Listeners.RemoveAll(listener => !listener.IsHttp()) };

    private static IngressPort? WithoutHosts(IngressPort port, Predicate<EdgePolicy> isUnsupported)
    {
        var served = port.Hosts.RemoveAll(host => host.Edge is { } policy && isUnsupported(policy));
        if (served.Length == port.Hosts.Length)
            return port;
        return served.IsEmpty ? null : port with { Hosts = served };
    }
}
