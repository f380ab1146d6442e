namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>Finds the proxies that have reported, until a few minutes after their deregistration.</summary>
internal interface IProxyReports
{
    /// <summary>The case of the node's name does not matter.</summary>
    IReadOnlyList<ReportingProxy> ProxiesOn(string node);

    IReadOnlyList<ReportingProxy> ProxiesOf(string service);

    /// <summary>Those whose last report lists an endpoint that they avoid.</summary>
    IReadOnlyList<ReportingProxy> ProxiesThatAvoid();

    /// <summary>For how long this server has known of a proxy that has never reported; null if it has reported.</summary>
    TimeSpan? TimeWithoutFirstReport(string node, string id);
}
