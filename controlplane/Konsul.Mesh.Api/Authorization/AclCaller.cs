using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Api.Authorization;

/// <summary>Who asks, and what they may do. Good for one request: a token may change or end.</summary>
/// <param name="AccessorId">The public id of the token; never its secret.</param>
/// <param name="Authorizer">What the token allows.</param>
internal sealed record AclCaller(string AccessorId, IAclAuthorizer Authorizer)
{
    public const string AnonymousId = "00000000-0000-0000-0000-000000000002";

    /// <summary>The text of the 403 for a secret that no token has. Clients look for it.</summary>
    public const string NotFound = "ACL not found";

    /// <summary>Everybody while ACLs are off.</summary>
    public static AclCaller Unchecked { get; } = new(AnonymousId, FixedAuthorizer.AllowAll);

    /// <summary>The auth method that issued the token; empty for other tokens.</summary>
    public string AuthMethod { get; init; } = "";

    public bool IsAnonymous => AccessorId == AnonymousId;

    /// <exception cref="ApiException">403: the token does not allow it.</exception>
    /// <param name="resource">What it is about.</param>
    /// <param name="access">What is to be done to it.</param>
    /// <param name="name">The one meant; empty for resources of the whole cluster.</param>
    public void Require(AclResource resource, AclAccess access, string name = "")
    {
        if (!Authorizer.Allows(resource, access, name))
            throw new ApiException(403, Refusal(resource, access, name));
    }

    /// <summary>Consul's sentence for what the token does not allow.</summary>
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
