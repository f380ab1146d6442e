using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.Acl;

/// <summary>One permission to check for a token.</summary>
internal sealed class AuthorizationRequest
{
    public static JsonTypeInfo<List<AuthorizationRequest>> Shape => AclRequestJson.Default.ListAuthorizationRequest;

    public string Resource { get; init; } = "";

    public string Access { get; init; } = "";

    /// <summary>The resource's name.</summary>
    public string Segment { get; init; } = "";

    public string Namespace { get; init; } = "";

    /// <summary>The name with its namespace, as the authorizer takes it.</summary>
    public string AclName => AclResource switch
    {
        AclResource.Service or AclResource.Intention => QualifiedName.Of(Namespace, Segment),
        AclResource.Key or AclResource.Session => NamespacedKey.Of(Namespace, Segment),
        _ => Segment,
    };

    /// <exception cref="ApiException">400: unknown resource.</exception>
    public AclResource AclResource => Parse<AclResource>(Resource, "resource");

    /// <exception cref="ApiException">400: unknown access level.</exception>
    public AclAccess AclAccess => Parse<AclAccess>(Access, "access level");

    private static T Parse<T>(string word, string what)
        where T : struct, Enum => word.All(char.IsAsciiLetterLower) && Enum.TryParse<T>(word, ignoreCase: true, out var value)
        ? value
        : throw ApiException.BadRequest($"Invalid {what} for the ACL authorization: \"{JsonValues.Shown(word)}\"");
}
