using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Acl;
using Konsul.Mesh.Server.Features.Keys;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>Auth methods and login.</summary>
internal static class LoginModule
{
    public static LoginService Map(
        ServerContext server, AclApi acl, IDataCipher cipher, ProviderHealth health, Func<AclAuthMethod, Task<AuthMethodWarning?>> probe)
    {
        var kubernetes = server.Own(new KubernetesApi(server.Parts.Variables));
        var authenticator = new Authenticator(kubernetes, health.Keys, cipher, server.Time, server.Logger<Authenticator>());
        var logins = new LoginService(acl, authenticator, health, server.Datacenter, server.Time, server.Logger<LoginEndpoints>());
        server.Map(
            new AuthMethodEndpoints(acl, new AuthMethodPreparer(cipher, server.Time), probe),
            new AclValidationEndpoints(acl),
            new LoginEndpoints(acl, logins),
            new VaultLoginEndpoints(acl, logins, new VaultAuth(server.Datacenter, server.Time)));
        return logins;
    }
}
