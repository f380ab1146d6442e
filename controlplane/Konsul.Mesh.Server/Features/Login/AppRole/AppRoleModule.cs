using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Acl;
using Konsul.Mesh.Server.Features.Keys;

namespace Konsul.Mesh.Server.Features.Login.AppRole;

/// <summary>Vault's AppRole auth method.</summary>
internal static class AppRoleModule
{
    public static void Map(ServerContext server, AclApi acl, LoginService logins, IDataCipher cipher) => server.Map(
        new AppRoleEndpoints(acl, server.State, cipher, server.Time),
        new AppRoleLoginEndpoints(acl, server.State, logins, new VaultAuth(server.Datacenter, server.Time), cipher, server.Time));
}
