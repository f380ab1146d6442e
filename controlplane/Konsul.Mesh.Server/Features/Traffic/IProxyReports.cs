namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>Finds the proxies that have reported, until a few minutes after their deregistration.</summary>
internal interface IProxyReports
{
    /// <summary>The case of the node's name does not matter.</summary>
    IReadOnlyList<ReportingProxy> ProxiesOn(string node);

    IReadOnlyList<ReportingProxy> ProxiesOf(string service);
}
