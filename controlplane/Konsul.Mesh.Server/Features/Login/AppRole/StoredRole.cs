namespace Konsul.Mesh.Server.Features.Login.AppRole;

/// <summary>An AppRole. Zero means that there is no limit.</summary>
/// <param name="RoleId">Random, so a role that is created again does not inherit secret IDs.</param>
/// <param name="Policies">Names of ACL policies.</param>
/// <param name="TokenTtl">Zero for the default.</param>
/// <param name="TokenMaxTtl">Caps the default too.</param>
/// <param name="SecretIdTtl">The default and the maximum for its secret IDs.</param>
/// <param name="SecretIdUses">Likewise.</param>
internal sealed record StoredRole(
    string RoleId, string[] Policies, TimeSpan TokenTtl, TimeSpan TokenMaxTtl, TimeSpan SecretIdTtl, int SecretIdUses);
