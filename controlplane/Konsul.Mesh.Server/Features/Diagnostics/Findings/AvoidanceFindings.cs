using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>The instances that pass their health checks, but that their callers avoid. Both check and explain report these.</summary>
internal sealed class AvoidanceFindings(MeshFacts facts, IReadOnlyList<ReportingProxy> callers)
{
    /// <param name="includes">Selects by the instance's service.</param>
    public IEnumerable<Finding> Of(Func<string, bool> includes) =>
        from caller in callers
        where caller.IsReporting && facts.Sees.Service(caller.Service)
        from avoided in caller.Status.Avoided
        where includes(avoided.Service) && facts.Sees.Service(avoided.Service)
        group (caller.Service, avoided.Reason) by new AvoidedEndpointReport(avoided) { Reason = "" } into reports
        let name = NameOf(reports.Key)
        where name is not null
        select Describe(name, [.. reports]).About(reports.Key.Service);

    private static Finding Describe(string instance, List<(string Caller, string Reason)> reports)
    {
        var (symptom, fix) = reports.CountBy(report => report.Reason).MaxBy(reason => reason.Value).Key switch
        {
            AvoidanceReason.Unresponsive => ("it takes calls and does not answer them",
                "Find out why its app hangs, or restart it. An HTTP health check would take it out for all callers."),
            AvoidanceReason.Ejected => ("its calls kept failing, so it is ejected", "Read the log of its app."),
            AvoidanceReason.Unhealthy => ("it fails their active health check", "Read the log of its app."),
            AvoidanceReason.Refusing => ("connections to it fail", "Check the firewalls on the way to it, and that its app listens."),
            _ => ("it cannot be reached", "Check the firewalls and the network on the way to it, and that its proxy runs."),
        };
        var callers = Finding.List(reports.Select(report => report.Caller));
        var who = reports.Count == 1 ? $"A proxy of {callers} avoids" : $"{reports.Count} proxies of {callers} avoid";
        return Finding.Warning($"{who} {instance}, which passes its health checks: {symptom}.", fix);
    }

    /// <returns>Null if it is gone or fails a health check, which is known without the callers.</returns>
    private string? NameOf(AvoidedEndpointReport endpoint)
    {
        var isLocal = endpoint.Datacenter == facts.Datacenter && !PeeredName.IsPeered(endpoint.Service);
        if (isLocal && endpoint.Id.Split('/', 2) is [var node, var id])
        {
            var catalog = facts.View.Catalog;
            return catalog.Instance(node, id) is { } found && catalog.StatusOf(node, id) != CheckStatus.Critical ? facts.Name(found) : null;
        }

        var name = facts.Sees.WholeCatalog ? endpoint.Id : "an instance";
        return isLocal || PeeredName.IsPeered(endpoint.Service) ? name : $"{name} in {endpoint.Datacenter}";
    }
}
