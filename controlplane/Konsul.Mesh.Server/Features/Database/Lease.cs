namespace Konsul.Mesh.Server.Features.Database;

/// <summary>A database user that exists, or may. It is stored before the user is created and removed after the user is dropped.</summary>
/// <param name="Role">As it was at issue, so that changing or deleting the role does not affect revocation.</param>
internal sealed record Lease(string Username, DatabaseRole Role, DateTimeOffset Issued, DateTimeOffset Expires)
{
    public bool Revoked { get; init; }

    public bool HasEnded(DateTimeOffset now) => Revoked || Expires <= now;
}
