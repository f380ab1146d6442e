using Konsul.Mesh.Api.Features.Catalog;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>Gives an alias check the worst status of its target's checks. Driven by catalog changes, without polling.</summary>
internal static class AliasCheckRunner
{
    /// <summary>The aliases on a node whose status is no longer that of their target.</summary>
    public static IEnumerable<CheckUpdate> Stale(CatalogView catalog, string node) => Stale(catalog, catalog.Checks(node));

    public static IEnumerable<CheckUpdate> Stale(CatalogView catalog, IEnumerable<HealthCheck> checks)
    {
        foreach (var check in checks)
        {
            if (check.Type != CheckKind.Alias)
                continue;
            var (status, output, cause) = Follow(catalog, check);
            if (status != check.Status)
            {
                var shown = CheckOutput.Truncate(output, 0);
                yield return new CheckUpdate { Node = check.Node, CheckId = check.CheckId, Status = status, Output = shown, Cause = cause };
            }
        }
    }

    private static ProbeResult Follow(CatalogView catalog, HealthCheck alias)
    {
        var node = alias.Definition.AliasNode.Length > 0 ? alias.Definition.AliasNode : alias.Node;
        var service = alias.Definition.AliasService;
        if (service.Length > 0 && catalog.Instance(node, alias.Namespace, CatalogName.Bare(alias.Namespace, service)) is null)
            return new ProbeResult(CheckStatus.Critical, $"Service {service} could not be found on node {node}");
        if (service.Length == 0 && catalog.Node(node) is null)
            return new ProbeResult(CheckStatus.Critical, $"Node {node} could not be found");

        var targets = catalog.ChecksOf(node, service).Where(c => c.CheckId != alias.CheckId || c.Node != alias.Node).ToList();
        if (node == alias.Node && service.Length > 0)
        {
            // The node's liveness applies to both already. Copying it would take a working sidecar out when a server stops.
            targets.RemoveAll(c => c.CheckId == LivenessChecks.NodeCheckId && c.Status != CheckStatus.Passing);

            // A held app's sidecar has a hold of its own, which is lifted together with the app's.
            targets.RemoveAll(c => c.IsHold());
        }

        return targets.MaxBy(c => c.Status) switch
        {
            null => new ProbeResult(CheckStatus.Passing, "No checks found."),
            { Status: CheckStatus.Passing } => new ProbeResult(CheckStatus.Passing, "All checks passing."),
            var worst => new ProbeResult(
                worst.Status,
                $"Aliased check \"{worst.Name}\" is {CheckResponse.StatusWord(worst.Status)}: {worst.Output}",
                CauseFrom(worst)),
        };
    }

    /// <summary>A lack of contact carries over to the alias. The other causes are about the target alone.</summary>
    private static CheckCause CauseFrom(HealthCheck target) =>
        target.Cause() is (CheckCause.NoResponse or CheckCause.NoHeartbeat) and var cause ? cause : CheckCause.Reported;
}
