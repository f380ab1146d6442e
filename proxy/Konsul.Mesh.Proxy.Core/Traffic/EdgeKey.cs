using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Proxy.Core.Traffic;

/// <summary>Identifies the traffic between two services. Names are qualified.</summary>
/// <param name="IsInbound">Whether this proxy is the destination.</param>
/// <param name="Source">Empty for a client without a mesh identity.</param>
/// <param name="Destination">The service that was called, after routing and failover.</param>
/// <param name="Datacenter">The other end's datacenter.</param>
/// <param name="Subset">The destination's subset, on outbound edges.</param>
/// <param name="Protocol">Never <see cref="ServiceProtocol.Auto"/>.</param>
public readonly record struct EdgeKey(
    bool IsInbound, string Source, string Destination, string Datacenter, string Subset, ServiceProtocol Protocol);
