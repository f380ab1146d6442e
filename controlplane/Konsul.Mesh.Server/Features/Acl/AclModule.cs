using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Federation;

namespace Konsul.Mesh.Server.Features.Acl;

/// <summary>Tokens, policies and roles.</summary>
internal static class AclModule
{
    public static AclApi Map(ServerContext server, ApiSettings api, DatacenterLinks links)
    {
        var acl = new AclApi(server.State, server.Queries, server.Acl);
        server.Map(
            new AclEndpoints(acl, server.State, api, links.Replication.Records, server.Settings.DataDirectory, server.Time),
            new AclTokenEndpoints(acl, server.Acl, api, server.State.NodeName, server.Time),
            new AclPolicyEndpoints(acl),
            new AclRoleEndpoints(acl));
        return acl;
    }
}
