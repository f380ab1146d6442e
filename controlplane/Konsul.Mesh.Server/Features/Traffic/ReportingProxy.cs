using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>A proxy that has reported to any server of the datacenter.</summary>
/// <param name="Id">Its service ID in the catalog.</param>
/// <param name="Node">Its catalog node.</param>
/// <param name="Service">The qualified service that it stands for.</param>
/// <param name="Status">From its last report.</param>
/// <param name="ClockSkew">Its clock minus that of the server it reports to, less the transit time.</param>
/// <param name="LastReport">When that report arrived.</param>
/// <param name="IsReporting">Whether the report is recent and was not the proxy's last.</param>
internal sealed record ReportingProxy(
    string Id, string Node, string Service, ProxyStatus Status, TimeSpan ClockSkew, DateTimeOffset LastReport, bool IsReporting);
