using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Model.Authorization;

/// <param name="Allowed">Whether the source is allowed regardless of the request.</param>
/// <param name="IntentionId">The intention that decided; empty when the default did.</param>
/// <param name="Permissions">
/// Set for per-request authorization. L4-only callers use <paramref name="Allowed"/>, which is then false.
/// </param>
public sealed record IntentionDecision(bool Allowed, string IntentionId, RequestPermissions? Permissions = null)
{
    public static IntentionDecision Refused { get; } = new(false, "");

    /// <summary>The external authorization of the requests that <see cref="Permissions"/> allow; null for none.</summary>
    public IReadOnlyList<ExternalCheck>? Checks { get; init; }
}
