using System.Diagnostics.CodeAnalysis;

namespace Konsul.Mesh.Model.Identity;

/// <summary>What <see cref="SvidVerifier"/> found.</summary>
/// <param name="Id">The proven id; null when refused, so that nobody can take an unproven id for a proven one.</param>
/// <param name="Error"><see cref="SvidError.None"/> when accepted.</param>
/// <param name="Reason">
/// A sentence for the log; empty when accepted. It may quote the certificate, so it is for operators, not for the peer.
/// </param>
public readonly record struct SvidResult(SpiffeId? Id, SvidError Error, string Reason)
{
    [MemberNotNullWhen(true, nameof(Id))]
    public bool Accepted => Id is not null;

    /// <summary>
    /// The only datacenter that the peer's authority vouches for; null for all. For who goes by ids that name no datacenter.
    /// </summary>
    public string? BoundTo { get; init; }

    internal static SvidResult Accept(SpiffeId id) => new(id, SvidError.None, "");

    internal static SvidResult Reject(SvidError error, string reason) => new(null, error, reason);
}
