using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>Shows the conditions that servers, agents and proxies report about themselves. It knows none of them by name.</summary>
internal sealed class ComponentChecks(MeshFacts facts)
{
    /// <summary>They need operator:read.</summary>
    public IEnumerable<Finding> OfServersAndAgents() =>
        from server in facts.Servers
        from condition in server.Status?.Conditions ?? []
        where condition.Agent.Length == 0 || facts.Sees.Node(condition.Agent)
        select Describe(condition, condition.Agent.Length > 0 ? $"agent {condition.Agent}" : $"server {server.Name}");

    /// <param name="includes">Selects the services whose proxies to check.</param>
    public IEnumerable<Finding> OfProxies(Func<string, bool> includes) =>
        from proxy in facts.View.Catalog.AllInstances
        where facts.IsProxy(proxy)
        from condition in facts.ReportOf(proxy)?.Status.Conditions ?? []
        where includes(MeshFacts.ServiceOf(proxy))
        select Describe(condition, facts.Sees.Instance(proxy) ? $"proxy {facts.Name(proxy)}" : MeshFacts.ServiceOf(proxy));

    private static Finding Describe(ReportedCondition condition, string subject) =>
        new(condition.IsError ? Outcome.Error : Outcome.Warning, condition.Message, condition.Fix) { Subject = subject };
}
