using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Features.Registration;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Server.Features.Liveness;

/// <summary>Finds server nodes whose liveness check is out of date. Pure.</summary>
internal static class NodeLiveness
{
    /// <param name="alive">The servers in recent contact.</param>
    public static IEnumerable<CheckUpdate> Stale(CatalogView catalog, IEnumerable<string> servers, IReadOnlySet<string> alive)
    {
        foreach (var node in servers)
        {
            var wanted = alive.Contains(node) ? CheckStatus.Passing : CheckStatus.Critical;
            if (catalog.Check(node, OwnRegistration.SerfHealth) is { } check && check.Status != wanted)
            {
                yield return new CheckUpdate
                {
                    Node = node,
                    CheckId = check.CheckId,
                    Status = wanted,
                    Output = wanted == CheckStatus.Passing ? OwnRegistration.Alive : LivenessChecks.NodeGone,
                    Cause = CheckCause.NoHeartbeat,
                };
            }
        }
    }
}
