using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Api.Http;

/// <param name="Name">Null to use the path parameter.</param>
public sealed record RoutePermission(AclResource Resource, AclAccess Access, string? Name);
