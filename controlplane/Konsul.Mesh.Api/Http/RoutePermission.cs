using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Api.Http;

/// <param name="Resource">What it is about.</param>
/// <param name="Access">What is done to it.</param>
/// <param name="Name">Which one; null for the one that the path names.</param>
internal sealed record RoutePermission(AclResource Resource, AclAccess Access, string? Name);
