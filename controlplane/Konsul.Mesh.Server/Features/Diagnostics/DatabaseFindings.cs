using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Server.Features.Database;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>
/// Finds databases that this server does not verify, cannot log in to, or in which it cannot end sessions. They are warnings, because
/// issued credentials keep working.
/// </summary>
internal static class DatabaseFindings
{
    private const int MaxReason = 400;

    public static async Task<List<Finding>> OfAsync(MeshFacts facts, DatabaseProbe probe, CancellationToken cancellation)
    {
        var connections = DatabaseStore.Connections.Ids(facts.View).ToList();
        var failures = await Task.WhenAll(connections.Select(FindAsync));
        var unverified = connections.Select(connection => OfTrust(probe.FindTrust(facts.View, connection))?.About(connection));
        return [.. failures.Concat(unverified).OfType<Finding>()];

        async Task<Finding?> FindAsync(string connection)
        {
            if (await probe.FindProblemAsync(facts.View, connection, cancellation) is not { } problem)
            {
                return null;
            }

            var reason = DisplayText.Of(problem.Reason.TrimEnd('.'), MaxReason);
            if (problem.CanLogIn)
            {
                return Finding.Warning($"{reason}.", "Grant one of them to the connection's user.").About(connection);
            }

            var finding = Finding.Warning(
                $"The server {facts.Servers[0].Name} cannot issue or revoke credentials for this database. {reason}.",
                "Repair the database, the servers' route to it, or the connection's password and certificates.");
            return finding.About(connection);
        }
    }

    public static Finding? OfTrust(DatabaseTrust? trust) => trust switch
    {
        DatabaseTrust.Unverified => Finding.Warning(
            "The servers do not verify this database, so whoever answers at its address can get their password.",
            "Write the connection again with tls_ca, or with sslmode=verify-full (PostgreSQL) or tls=true (MySQL) in its URL."),
        DatabaseTrust.Waived => Finding.Ok("The servers do not verify this database, as its TLS mode asks."),
        _ => null,
    };
}
