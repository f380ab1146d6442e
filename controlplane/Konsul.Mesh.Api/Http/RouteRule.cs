using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Api.Http;

/// <summary>What the token of a request must allow before a method of a route runs. Each method has one, so none can be forgotten.</summary>
internal sealed class RouteRule
{
    private RouteRule(RouteRuleKind kind, RoutePermission? permission = null) => (Kind, Permission) = (kind, permission);

    /// <summary>Anybody, whatever token they bring: probes, who leads, the roots that everybody is to trust.</summary>
    public static RouteRule Open { get; } = new(RouteRuleKind.Open);

    /// <summary>Any token that exists, or none: the answer holds only what it may read.</summary>
    public static RouteRule Filtered { get; } = new(RouteRuleKind.Filtered);

    /// <summary>Any token that exists, or none: it is about that token alone.</summary>
    public static RouteRule Own { get; } = new(RouteRuleKind.Own);

    /// <summary>What is needed depends on what the request is about: the handler asks, before it does or tells anything.</summary>
    public static RouteRule Handler { get; } = new(RouteRuleKind.Handler);

    /// <summary>A server of any datacenter of the mesh, by its certificate; tokens do not matter.</summary>
    public static RouteRule Server { get; } = new(RouteRuleKind.Server);

    public RouteRuleKind Kind { get; }

    /// <summary>Set where one permission is all that is needed.</summary>
    public RoutePermission? Permission { get; }

    /// <param name="resource">What it is about.</param>
    /// <param name="name">Which one; null for the one that the path names.</param>
    public static RouteRule Read(AclResource resource, string? name = null) => new(RouteRuleKind.Stated, new RoutePermission(resource, AclAccess.Read, name));

    /// <param name="resource">What it is about.</param>
    /// <param name="name">Which one; null for the one that the path names.</param>
    public static RouteRule Write(AclResource resource, string? name = null) => new(RouteRuleKind.Stated, new RoutePermission(resource, AclAccess.Write, name));

    /// <exception cref="ApiException">403: the token does not allow it.</exception>
    public void Ask(ApiContext context)
    {
        if (Permission is not { } permission)
            return;
        var isQualified = permission.Resource is AclResource.Service or AclResource.Intention;
        var name = permission.Name ?? (isQualified ? context.Qualify(context.Parameter) : context.Parameter);
        context.Access.Require(permission.Resource, permission.Access, name);
    }
}
