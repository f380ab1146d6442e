using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>An ingress gateway's listener.</summary>
/// <param name="Tls">Null for plaintext.</param>
/// <param name="Hosts">A TCP port has one, for "*".</param>
public sealed record IngressPort(int Port, ServiceProtocol Protocol, GatewayTls? Tls, ImmutableArray<IngressHost> Hosts)
{
    /// <summary>If there are any, their routes come first, and the only host takes the requests that match none.</summary>
    public ImmutableArray<GatewayListener> Listeners { get; init; } = [];
}
