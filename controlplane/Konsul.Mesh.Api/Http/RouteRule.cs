using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Api.Http;

/// <summary>The authorization check that runs before a handler. Every method must declare one.</summary>
public sealed class RouteRule
{
    private RouteRule(RouteRuleKind kind, RoutePermission? permission = null) => (Kind, Permission) = (kind, permission);

    /// <summary>No token is checked. Used for probes, leader status and CA roots.</summary>
    public static RouteRule Anonymous { get; } = new(RouteRuleKind.Anonymous);

    /// <summary>Any valid token, or none. The response is filtered by its read access.</summary>
    public static RouteRule Filtered { get; } = new(RouteRuleKind.Filtered);

    /// <summary>Any valid token, or none. The request concerns only that token.</summary>
    public static RouteRule Own { get; } = new(RouteRuleKind.Own);

    /// <summary>The permission depends on the request, so the handler must authorize before it acts or responds.</summary>
    public static RouteRule Handler { get; } = new(RouteRuleKind.Handler);

    /// <summary>A server of any datacenter of the mesh, by its certificate; tokens do not matter.</summary>
    public static RouteRule Server { get; } = new(RouteRuleKind.Server);

    public RouteRuleKind Kind { get; }

    /// <summary>Set if the rule is a single permission.</summary>
    public RoutePermission? Permission { get; }

    /// <param name="name">Null to use the path parameter.</param>
    public static RouteRule Read(AclResource resource, string? name = null) => new(RouteRuleKind.Stated, new RoutePermission(resource, AclAccess.Read, name));

    /// <param name="name">Null to use the path parameter.</param>
    public static RouteRule Write(AclResource resource, string? name = null) => new(RouteRuleKind.Stated, new RoutePermission(resource, AclAccess.Write, name));

    /// <exception cref="ApiException">403: the token does not allow it.</exception>
    public void Authorize(ApiContext context)
    {
        if (Permission is not { } permission)
            return;
        var isQualified = permission.Resource is AclResource.Service or AclResource.Intention;
        var name = permission.Name ?? (isQualified ? context.Qualify(context.Parameter) : context.Parameter);
        context.Access.Require(permission.Resource, permission.Access, name);
    }
}
