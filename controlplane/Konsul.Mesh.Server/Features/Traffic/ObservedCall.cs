using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>The requests with one method and path, or the TCP connections, from one service to another.</summary>
/// <param name="Source">Qualified; empty for a client without a mesh identity.</param>
/// <param name="Destination">Qualified.</param>
/// <param name="Protocol">As the reporting proxy handled it.</param>
/// <param name="Method">Empty if unknown or merged, and for connections.</param>
/// <param name="Path">Normalized. Empty for connections; empty with <paramref name="IsPrefix"/> for requests whose path is unknown.</param>
/// <param name="IsPrefix">Paths were merged, and all of them start with <paramref name="Path"/>.</param>
/// <param name="Allowed">Since <paramref name="FirstSeen"/>, which may be before the window.</param>
/// <param name="Denied">Likewise.</param>
/// <param name="FirstSeen">The start of the first report interval with such a call.</param>
/// <param name="LastSeen">The end of the last one.</param>
/// <param name="ReportedByDestination">If not, only the source's proxy saw it, and method and path are unknown.</param>
internal sealed record ObservedCall(
    string Source, string Destination, ServiceProtocol Protocol, string Method, string Path, bool IsPrefix, long Allowed, long Denied,
    DateTimeOffset FirstSeen, DateTimeOffset LastSeen, bool ReportedByDestination)
{
    /// <summary>Empty for this datacenter.</summary>
    public string SourceDatacenter { get; init; } = "";

    /// <summary>Empty for this datacenter. Another datacenter's proxies report to its own servers.</summary>
    public string DestinationDatacenter { get; init; } = "";
}
