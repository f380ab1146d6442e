using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Server.Features.Issuers;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>The checks of an external issuer. A failure is a warning until the active CA is close to its expiry.</summary>
internal sealed class IssuerFindings(IssuerHealth issuer, DateTimeOffset now)
{
    private string Repair => issuer.Status.Kind == IssuerKind.Vault
        ? "Repair Vault or the servers' credentials for it; the leader keeps retrying."
        : "Have valid, renewed files written on every server; the leader keeps checking them.";

    public IEnumerable<Finding> All()
    {
        if (issuer.IsFailing)
        {
            var consequence = issuer.Term is { } active
                ? $"The active CA expires at {active.NotAfter:u}."
                : "The mesh signs with a root that is not from this issuer.";
            yield return Finding.Warning(
                $"The CA cannot be renewed from {issuer.Status.Description}: {issuer.Status.Problem}. {consequence}", Repair);
        }

        if (issuer.Term is { } term && issuer.IsOverdue(now))
        {
            yield return Finding.Error(
                $"The issuer has not renewed the CA, which {(now >= term.NotAfter ? "expired" : "expires")} at {term.NotAfter:u}.",
                $"{Repair} To keep the mesh running on a generated root meanwhile, run `konsulctl ca rotate --generate`.");
        }
    }
}
