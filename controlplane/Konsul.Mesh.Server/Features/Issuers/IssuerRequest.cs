using Konsul.Mesh.Ca;
using Konsul.Mesh.Ca.Rotation;
using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Server.Features.Issuers;

/// <summary>What an issuer needs to decide whether the mesh gets a new intermediate, and to make one.</summary>
/// <param name="Key">The kind of key to generate.</param>
internal sealed record IssuerRequest(TrustDomain TrustDomain, KeySpec Key, DateTimeOffset Now)
{
    /// <summary>The intermediate in use; null asks for a new one in any case.</summary>
    public IssuerTerm? Active { get; init; }

    /// <summary>Whether half of the time for which <see cref="Active"/> can be used has passed.</summary>
    public bool IsDue { get; init; }
}
