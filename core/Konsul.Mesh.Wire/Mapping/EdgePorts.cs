using Konsul.Mesh.Model.Catalog;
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

        var open = port.Hosts.RemoveAll(host => host.Edge?.RestrictsAccess() == true);
        if (open.Length == port.Hosts.Length)
            return port;
        return open.IsEmpty ? null : port with { Hosts = open };
    }

    /// <summary>What is left under external authorization, which can check only requests.</summary>
    public static IngressPort? OnlyRequests(IngressPort port) => port.Protocol == ServiceProtocol.Tcp
        ? null
        : port with { Listeners = port.Listeners.RemoveAll(listener => !listener.IsHttp()) };
}
