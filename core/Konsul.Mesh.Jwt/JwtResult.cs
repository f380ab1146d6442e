using Konsul.Mesh.Model.Authorization;

namespace Konsul.Mesh.Jwt;

/// <summary>The outcome of validating a JWT.</summary>
/// <param name="Token">Set when the token is valid.</param>
/// <param name="Error">Otherwise the reason, which is safe to show to the caller.</param>
/// <param name="HasUnknownKeyId">The token was rejected and its <c>kid</c> is not in the key set, so the keys may be out of date.</param>
public readonly record struct JwtResult(VerifiedJwt? Token, string Error = "", bool HasUnknownKeyId = false)
{
    /// <summary>Set when the token is valid.</summary>
    public JwtLifetime Lifetime { get; init; }
}
