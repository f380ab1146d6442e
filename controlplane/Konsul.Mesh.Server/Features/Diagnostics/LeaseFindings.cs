using Konsul.Mesh.Server.Features.Database;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>Finds database users that have outlived their leases, and so may still have access.</summary>
internal static class LeaseFindings
{
    /// <summary>The leader needs a moment to drop the user of an expired lease.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(10);

    /// <param name="mayListLeases">Whether the token may list the leases of a role.</param>
    /// <returns>Null if the token may list none.</returns>
    public static List<Finding>? Of(MeshFacts facts, Func<string, bool> mayListLeases)
    {
        var ids = DatabaseStore.Leases.Ids(facts.View, DatabaseLeases.IdPrefix).ToLookup(DatabaseLeases.RoleOf);
        var roles = ids.Where(role => mayListLeases(role.Key)).ToList();
        if (roles.Count == 0)
            return null;

        List<Finding> findings = [];
        foreach (var role in roles)
        {
            var leases = role.Select(id => DatabaseStore.Leases.Read(facts.View, id)!);
            var overdue = leases.Where(lease => lease.HasEnded(facts.Now - Grace)).Select(lease => lease.Username).ToList();
            if (overdue.Count == 0)
                continue;

            var finding = Finding.Warning(
                $"The database may still have users whose leases have ended: {Finding.List(overdue)}.",
                "Repair the database, or the servers' route to it. The leader logs the reason, and retries every second.");
            findings.Add(finding.About(role.Key));
        }

        return findings;
    }
}
