using Konsul.Mesh.Ca.Rotation;
using Konsul.Mesh.Server.Features.Issuers;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>What the status, the checks and the metrics say about the issuer. Every server derives it from the replicated state.</summary>
/// <param name="Term">Of the active CA; null if that is no intermediate.</param>
/// <param name="RenewAt">By when its successor is expected; null if the active CA is no intermediate.</param>
internal sealed record IssuerHealth(IssuerStatus Status, IssuerTerm? Term, DateTimeOffset? RenewAt)
{
    public bool IsFailing => Status.Problem.Length > 0;

    /// <returns>Null if this datacenter follows no issuer.</returns>
    public static IssuerHealth? Read(StateView view)
    {
        if (view.Ca is not { } ca || IssuerStatus.Store.Read(view) is not { } status)
            return null;
        if (IssuerTerm.Of(ca.Active.Certificate, ca.Active.SealedKey) is not { } term)
            return new IssuerHealth(status, null, null);
        return new IssuerHealth(status, term, status.Kind == IssuerKind.Vault ? IssuerAdoption.RenewAt(ca.Active, term) : term.OverdueAt);
    }

    public bool IsOverdue(DateTimeOffset now) => now >= Term?.OverdueAt;
}
