namespace Konsul.Mesh.Jwt;

/// <summary>When a JWT is valid, in UTC.</summary>
/// <param name="NotBefore">The <c>nbf</c> claim, or the earliest time.</param>
/// <param name="Expires">The <c>exp</c> claim. A token without one has the earliest time, and so is never valid.</param>
public readonly record struct JwtLifetime(DateTime NotBefore, DateTime Expires)
{
    /// <returns>Why the token is not valid at this time; null if it is.</returns>
    public string? Check(DateTimeOffset now, TimeSpan clockSkew)
    {
        if ((now - clockSkew).UtcDateTime >= Expires)
        {
            return "the JWT has expired or has no expiration time";
        }

        return (now + clockSkew).UtcDateTime < NotBefore ? "the JWT is not valid yet" : null;
    }
}
