using System.Collections.Immutable;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Server.Features.Login;

internal sealed class LoginRequest : IHasFieldRules
{
    public string AuthMethod { get; init; } = "";

    public string BearerToken { get; init; } = "";

    /// <summary>For LDAP, with <see cref="Password"/>, instead of a bearer token.</summary>
    public string Username { get; init; } = "";

    public string Password { get; init; } = "";

    /// <summary>Goes into the token's description.</summary>
    public ImmutableSortedDictionary<string, string> Meta { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    public static JsonTypeInfo<LoginRequest> Shape => LoginJson.Default.LoginRequest;

    FieldRules IHasFieldRules.FieldRules => new() { Ignored = ["Namespace", "Partition"] };
}
