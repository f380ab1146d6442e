using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Api.Authorization;

/// <summary>A caller's token and permissions. Valid for one request, because the token may change or expire.</summary>
/// <param name="AccessorId">The public id of the token; never its secret.</param>
public sealed record AclCaller(string AccessorId, IAclAuthorizer Authorizer)
{
    public const string AnonymousId = "00000000-0000-0000-0000-000000000002";

    /// <summary>The 403 text for an unknown token. Clients match it.</summary>
    public const string NotFound = "ACL not found";

    /// <summary>The caller of every request while ACLs are off.</summary>
    public static AclCaller Unchecked { get; } = new(AnonymousId, FixedAuthorizer.AllowAll);

    /// <summary>The auth method that issued the token; empty for other tokens.</summary>
    public string AuthMethod { get; init; } = "";

    /// <summary>The person who got the token by logging in; null for other tokens.</summary>
    public string? Username { get; init; }

    public bool IsAnonymous => AccessorId == AnonymousId;

    /// <exception cref="ApiException">403: the token does not allow it.</exception>
    /// <param name="name">Empty for cluster-wide resources.</param>
    public void Require(AclResource resource, AclAccess access, string name = "")
    {
        if (!Authorizer.Allows(resource, access, name))
            throw new ApiException(403, Refusal(resource, access, name));
    }

    /// <summary>Consul's permission denied message.</summary>
    public string Refusal(AclResource resource, AclAccess access, string name = "")
    {
        var lacks = $"lacks permission '{Lower(resource)}:{Lower(access)}'{(name.Length > 0 ? $" on \"{name}\"" : "")}";
        return IsAnonymous
            ? $"Permission denied: anonymous token {lacks}. The anonymous token is used implicitly when a request does not specify a token."
            : $"Permission denied: token with AccessorID '{AccessorId}' {lacks}";
    }

    private static string Lower<T>(T value)
        where T : struct, Enum => value.ToString().ToLowerInvariant();
}
