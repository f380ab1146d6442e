using System.Diagnostics.CodeAnalysis;

namespace Konsul.Mesh.Ca;

/// <param name="Certificate">Null if rejected.</param>
/// <param name="Error"><see cref="SigningError.None"/> when issued.</param>
/// <param name="Reason">A sentence fit for the requester and the log; empty when issued.</param>
public sealed record SigningResult(IssuedCertificate? Certificate, SigningError Error, string Reason)
{
    [MemberNotNullWhen(true, nameof(Certificate))]
    public bool Issued => Certificate is not null;

    internal static SigningResult Reject(SigningError error, string reason) => new(null, error, reason);
}
