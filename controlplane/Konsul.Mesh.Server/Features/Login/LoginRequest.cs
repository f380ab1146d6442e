using System.Collections.Immutable;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Server.Features.Login;

internal sealed class LoginRequest
{
    public string AuthMethod { get; set; } = "";

    public string BearerToken { get; private set; } = "";

    /// <summary>For LDAP, with <see cref="Password"/>, instead of a bearer token.</summary>
    public string Username { get; set; } = "";

    public string Password { get; set; } = "";

    /// <summary>Goes into the token's description.</summary>
    public ImmutableSortedDictionary<string, string> Meta { get; private set; } = ImmutableSortedDictionary<string, string>.Empty;

    public static JsonShape<LoginRequest> Shape { get; } = new JsonShape<LoginRequest>(() => new LoginRequest())
        .Add("AuthMethod", static (ref r, d, p) => d.AuthMethod = JsonValues.String(ref r, p))
        .Add("BearerToken", static (ref r, d, p) => d.BearerToken = JsonValues.String(ref r, p))
        .Add("Username", static (ref r, d, p) => d.Username = JsonValues.String(ref r, p))
        .Add("Password", static (ref r, d, p) => d.Password = JsonValues.String(ref r, p))
        .Add("Meta", static (ref r, d, p) => d.Meta = JsonValues.StringMap(ref r, p))
        .Ignore("Namespace", "Partition");
}
