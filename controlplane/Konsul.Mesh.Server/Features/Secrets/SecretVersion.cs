namespace Konsul.Mesh.Server.Features.Secrets;

/// <param name="Deleted">Set while the value is hidden; it can be undeleted.</param>
/// <param name="Destroyed">The value is gone.</param>
internal sealed record SecretVersion(DateTimeOffset Created, DateTimeOffset? Deleted = null, bool Destroyed = false);
