using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Egress;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>The traffic from one service to another in a window, counted once although both ends report it.</summary>
/// <param name="Source">Qualified; empty for clients without a mesh identity.</param>
/// <param name="SourceDatacenter">Never empty.</param>
/// <param name="Destination">Qualified; HOST:PORT for passthrough traffic.</param>
/// <param name="Datacenter">Of the destination; never empty.</param>
/// <param name="Subset">Of the destination. Only the source knows it.</param>
/// <param name="Protocol">As the reporting proxy handled it.</param>
/// <param name="Stats">Its totals and rate.</param>
internal sealed record TrafficEdge(
    string Source, string SourceDatacenter, string Destination, string Datacenter, string Subset, ServiceProtocol Protocol,
    TrafficStats Stats)
{
    public bool IsPassthrough => ExternalHost.IsAuthority(Destination);

    public bool MutualTls => Source.Length > 0 && !IsPassthrough;

    public EdgeTraffic ToEdgeTraffic() => new()
    {
        Source = Source,
        SourceDatacenter = SourceDatacenter,
        Destination = Destination,
        Datacenter = Datacenter,
        Subset = Subset,
        Protocol = ProtocolNames.Of(Protocol),
        MutualTls = MutualTls,
        Stats = Stats.ToCallStats(),
    };
}
