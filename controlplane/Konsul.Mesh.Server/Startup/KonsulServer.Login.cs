using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Acl;
using Konsul.Mesh.Server.Features.Login;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Startup;

/// <summary>Auth methods and login.</summary>
internal sealed partial class KonsulServer
{
    private IEndpoints[] LoginRoutes(ServerParts parts, ServerIdentity identity, ReplicatedState state, AclApi aclApi) =>
    [
        new AuthMethodEndpoints(aclApi),
        new LoginEndpoints(
            aclApi, Own(new KubernetesApi(parts.Variables)), identity.Datacenter, parts.Time,
            parts.Logging.Factory.CreateLogger<LoginEndpoints>()),
    ];
}
