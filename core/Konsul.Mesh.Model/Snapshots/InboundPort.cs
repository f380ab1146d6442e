using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>The port of a pod that serves the peers that send <paramref name="Sni"/>.</summary>
public sealed record InboundPort(string Sni, int LocalPort, ServiceProtocol Protocol);
