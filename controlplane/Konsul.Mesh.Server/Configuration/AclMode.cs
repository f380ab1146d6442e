namespace Konsul.Mesh.Server.Configuration;

/// <summary>Whether ACLs are on, and what happens when no rule matches. A later member is stricter. The names are stored.</summary>
internal enum AclMode
{
    Off,
    Allow,
    Deny,
}
