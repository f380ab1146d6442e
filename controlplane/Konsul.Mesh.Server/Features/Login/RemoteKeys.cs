using Konsul.Mesh.Jwt;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>A downloaded JWKS.</summary>
/// <param name="Keys">The signing keys.</param>
/// <param name="Issuer">From the discovery document; empty without one.</param>
internal sealed record RemoteKeys(JwtKeySet Keys, string Issuer);
