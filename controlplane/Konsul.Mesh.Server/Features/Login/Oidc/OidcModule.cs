using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Acl;
using Konsul.Mesh.Server.Features.Keys;

namespace Konsul.Mesh.Server.Features.Login.Oidc;

/// <summary>Login in a browser, with OpenID Connect.</summary>
internal static class OidcModule
{
    public static void Map(ServerContext server, AclApi acl, LoginService logins, IDataCipher cipher, JwksCache keys)
    {
        var states = new LoginStates(server.State, cipher, server.Time);
        var verifier = new IdTokenVerifier(keys, server.Time, server.Logger<IdTokenVerifier>());
        var flows = new OidcFlows(states, verifier, keys, cipher, server.Time);
        server.Map(new OidcEndpoints(acl, logins, flows, states));
    }
}
