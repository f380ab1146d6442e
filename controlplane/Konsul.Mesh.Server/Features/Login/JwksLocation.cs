namespace Konsul.Mesh.Server.Features.Login;

/// <summary>Where a JWT auth method gets its keys.</summary>
/// <param name="Url">The JWKS, or with <paramref name="IsDiscovery"/> the issuer.</param>
/// <param name="IsDiscovery">The issuer's OpenID Connect discovery document names the JWKS.</param>
/// <param name="CaCertificate">PEM; empty for the system's roots.</param>
internal sealed record JwksLocation(string Url, bool IsDiscovery, string CaCertificate)
{
    public const string DiscoveryPath = "/.well-known/openid-configuration";

    /// <returns>Null unless the URL is https, or http on loopback.</returns>
    public static Uri? Secure(string? url) => Uri.TryCreate(url, UriKind.Absolute, out var uri)
        && (uri.Scheme == Uri.UriSchemeHttps || (uri.Scheme == Uri.UriSchemeHttp && uri.IsLoopback)) ? uri : null;

    /// <summary>A URL from a discovery document.</summary>
    /// <returns>Null unless it is secure. Only an issuer that uses http itself may name an http URL on loopback.</returns>
    public static Uri? Endpoint(string? url, string issuer) =>
        Secure(url) is { } uri && (uri.Scheme == Uri.UriSchemeHttps || uri.Scheme == new Uri(issuer).Scheme) ? uri : null;
}
